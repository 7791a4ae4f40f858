import type { Project } from '../../../compose/project/load-project.ts';
import { dependenciesOf } from '../../../compose/service-needs.ts';
import { desiredFrom, type StackFile } from '../../../compose/stack-file.ts';
import { withStartProbes } from '../../../compose/start-probes.ts';
import { hasTraefikLabels } from '../../../compose/traefik.ts';
import { usesHostNetwork } from '../../../compose/translate/update-order.ts';
import { describeDuration, durationMs } from '../../../model/cluster-spec/duration.ts';
import type { StartProbe, StartProbes } from '../../../model/start-probes.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { DeployDraft } from '../deploy-plan.ts';
import { mayBeRunning, proposedEntryOf } from '../inspect/proposed-stack.ts';
import { observedServices } from '../observed-stack.ts';
import { taskHashOf } from '../task-hash.ts';
import {
  type CheckTiming,
  checksOnlyProcess,
  firstProbeMsOf,
  isDataStore,
  START_INTERVAL_MS,
  suppliedProbeOf,
} from './check-timing.ts';
import type { ProbeSupport } from './probe-support.ts';

/** Chooses the `StartProbes` of a release. Only a service that starts new tasks anyway gets other ones. Pure. */

interface ProbeInputs {
  readonly draft: DeployDraft;
  /** The new version, without start probes. */
  readonly file: StackFile;
  readonly project: Project;
  /** The controller's version, with its start probes. Undefined if it cannot be rendered. */
  readonly previous: StackFile | undefined;
  readonly support: ProbeSupport;
}

/** @returns `notes` for the plan, about each service whose new tasks will wait for their first probe */
export function chooseProbes(inputs: ProbeInputs): { readonly probes: StartProbes; readonly notes: readonly string[] } {
  const { draft, file, support } = inputs;
  const earlier = new Map(Object.entries(support.fixed ?? draft.running?.source.entry.startProbes ?? {}));
  const probes = new Map<string, StartProbe>();
  const notes: string[] = [];
  for (const [key, { healthcheck }] of Object.entries(file.services)) {
    if (healthcheck?.disable) continue;
    const before = earlier.get(key);
    const wanted = wantedProbeOf(key, before, inputs);
    // After a rollback or a withdrawal, the service runs another version than the controller's.
    const live = [before, undefined, wanted].filter((probe) => isLive(key, probe, inputs));
    const isStarting = live.length === 0 && startsTasks(key, before, inputs);
    const next = support.obstacle === undefined ? before : support.obstacle === null ? wanted : undefined;
    const probe = live.length > 0 ? live[0] : isStarting ? next : before;
    // Without a healthcheck in the translation, Docker runs the image's check as it is.
    if (probe && healthcheck) probes.set(key, probe);
    if (isStarting && !support.fixed?.[key]) notes.push(...describeDelay(key, probes.get(key), inputs));
  }
  return { probes: support.fixed ?? Object.fromEntries(probes), notes };
}

const writtenIntervalOf = (key: string, project: Project | undefined): number | undefined =>
  project?.services.get(key)?.value.healthcheck?.start_interval;

const suppliesDefaults = (draft: DeployDraft): boolean => (proposedEntryOf(draft).edition ?? 1) >= 2;

/** The check that Docker runs without a start probe. It takes from the image whatever the service does not set. */
function checkOf(key: string, { draft, file, project }: ProbeInputs): CheckTiming {
  const image = draft.imageTimings?.get(key) ?? {};
  const { test = image.test, start_period = image.start_period } = project.services.get(key)?.value.healthcheck ?? {};
  // The translation may have shortened it.
  const interval = durationMs(String(file.services[key]?.healthcheck?.interval ?? '0s')) || image.interval;
  return { ...image, test, interval, start_period };
}

const isApplicationCheck = (key: string, check: CheckTiming, file: StackFile): boolean =>
  (check.test ?? []).length > 1 && !isDataStore(key, file, check);

/** Only the wait for the first probe keeps clients away from such a service until it listens. */
function reliesOnDelay(key: string, check: CheckTiming, { draft, file, project }: ProbeInputs): boolean {
  const { ports, expose, labels = {} } = project.services.get(key)?.value ?? {};
  const service = file.services[key] ?? {};
  const hasClients =
    [ports, expose].some((list) => Array.isArray(list) && list.length > 0) ||
    (proposedEntryOf(draft).routes ?? []).some((route) => route.service === key) ||
    [labels, service.deploy?.labels ?? {}].some((each) => hasTraefikLabels({ labels: each })) ||
    usesHostNetwork(service, file) ||
    Object.values(file.services).some((other) => dependenciesOf(other).includes(key));
  return hasClients && checksOnlyProcess(check);
}

function wantedProbeOf(key: string, before: StartProbe | undefined, inputs: ProbeInputs): StartProbe | undefined {
  const { draft, file, project } = inputs;
  const check = checkOf(key, inputs);
  const written = writtenIntervalOf(key, project);
  const passedOn = written ? {} : undefined;
  if (!suppliesDefaults(draft) || !isApplicationCheck(key, check, file) || reliesOnDelay(key, check, inputs))
    return passedOn;
  // An image that could not be read may have a longer start period.
  if (!draft.imageTimings?.has(key)) return before ?? passedOn;
  return suppliedProbeOf({ ...check, start_interval: written ?? check.start_interval }) ?? passedOn;
}

const serviceWith = (key: string, probe: StartProbe | undefined, { file, project }: ProbeInputs): StackFile =>
  withStartProbes({ ...file, services: { [key]: file.services[key] ?? {} } }, project, probe ? { [key]: probe } : {});

/** Whether the swarm already has the service exactly as it would be with `probe`. */
function isLive(key: string, probe: StartProbe | undefined, inputs: ProbeInputs): boolean {
  const { status, project } = inputs.draft;
  const [desired] = desiredFrom(project.name, serviceWith(key, probe, inputs)).services;
  const live = observedServices(status)?.find(({ name }) => name === desired?.name);
  return live !== undefined && live.labels[LABEL.deployed] === desired?.hash;
}

/** False if that is unknown. An edit of `start_interval` itself counts. */
function startsTasks(key: string, before: StartProbe | undefined, inputs: ProbeInputs): boolean {
  const { draft, project, previous } = inputs;
  if (!mayBeRunning(draft, key)) return true;
  if (!previous) return false;
  return (
    taskHashOf(previous, key, false) !== taskHashOf(serviceWith(key, before, inputs), key, false) ||
    writtenIntervalOf(key, project) !== writtenIntervalOf(key, draft.running?.project)
  );
}

function describeDelay(key: string, probe: StartProbe | undefined, inputs: ProbeInputs): readonly string[] {
  const { file, support } = inputs;
  const check = checkOf(key, inputs);
  // Docker ignores a start interval without a start period.
  if (probe && (check.start_period ?? probe.periodMs)) return [];
  const delayMs = firstProbeMsOf(support.hasOlderEngine ? { interval: check.interval } : check);
  if (support.obstacle === undefined || delayMs <= START_INTERVAL_MS || !isApplicationCheck(key, check, file))
    return [];
  const edit = reliesOnDelay(key, check, inputs)
    ? 'let its healthcheck send it a request, because the current one would pass before it listens'
    : support.obstacle === null
      ? 'set start_period: 30s and start_interval: 1s in its healthcheck'
      : `set interval: 5s in its healthcheck, because start_interval needs ${support.obstacle}`;
  return [
    `${key}: a new task gets no traffic until its first health check, after ${describeDuration(delayMs)}: ${edit}`,
  ];
}
