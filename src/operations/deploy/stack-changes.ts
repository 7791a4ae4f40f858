import { isDeepStrictEqual } from 'node:util';
import { withDigestsOf } from '../../compose/images.ts';
import type { RenderedStack } from '../../compose/rendered-stack.ts';
import { type ComposeService, desiredFrom } from '../../compose/stack-file.ts';
import { changedFields, ONLY_VALUES_CHANGED } from '../../controller/plan/stacks/changed-fields.ts';
import { isSameImage } from '../../controller/plan/stacks/comparison.ts';
import { STACK_IMAGE_LABEL, STACK_LABEL } from '../../model/stack.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { ServiceView } from '../../model/swarm/swarm-view.ts';
import { nameList } from '../../report/words.ts';
import type { DeployPlan } from './deploy-plan.ts';
import { observedRecord, observedServices } from './observed-stack.ts';

/** Compares a plan with the services that run or, if no controller has reported them, with the last copy. Pure. */

export interface ServiceChange {
  /** As in the Compose file. */
  readonly service: string;
  /** `update` restarts no task. `run` is a job that runs again. */
  readonly action: 'create' | 'restart' | 'update' | 'run' | 'remove';
  /** Never a variable's value. Empty if it is unknown. */
  readonly reason: string;
}

export interface StackChanges {
  readonly services: readonly ServiceChange[];
  /** The tags whose services keep the image that they have. */
  readonly keptTags: readonly string[];
}

/** Null if the stack is new, or what it ran before is unknown. */
export function changesOf(plan: DeployPlan): StackChanges | null {
  const { project, status, stack, rendered, previous } = plan;
  const keyOf = (name: string): string => name.slice(stack.name.length + 1);
  const digests = stack.images === 'Follow' ? (observedRecord(status)?.deployments?.[stack.name]?.images ?? {}) : {};
  const servicesOf = ({ file, written }: RenderedStack) =>
    desiredFrom(stack.name, withDigestsOf(file, digests), written, file).services;
  const earlier = previous && servicesOf(previous);
  const deployed: readonly Pick<ServiceView, 'name' | 'labels' | 'image'>[] | undefined =
    observedServices(status)?.filter(({ labels }) => labels[STACK_LABEL] === stack.name) ??
    earlier?.map(({ name, hash, fields, image = '' }) => ({
      name,
      labels: { [LABEL.deployed]: hash, [LABEL.fields]: JSON.stringify(fields), [LABEL.image]: image },
    }));
  if (!project.existing || !deployed) return null;
  const { hash: filesHash, rollback } = status?.status.stacks?.find(({ name }) => name === stack.name) ?? {};
  // A rollback lasts until the files change.
  if (rollback && filesHash === rendered.desired.hash) return { services: [], keptTags: [] };

  const declared = servicesOf(rendered);
  const changes = declared.flatMap((desired): ServiceChange | [] => {
    const service = keyOf(desired.name);
    const live = deployed.find(({ name }) => name === desired.name);
    if (!live) return { service, action: 'create', reason: '' };
    const hash = live.labels[LABEL.deployed];
    if (hash === desired.hash) return [];
    const before = earlier?.some((other) => other.name === live.name && other.hash === hash) ? previous : null;
    const keepsTasks = desired.job || (before && taskHashOf(before, service) === taskHashOf(rendered, service));
    const action = desired.isOneShot ? 'run' : keepsTasks ? 'update' : 'restart';
    const written = changedFields(live, desired) ?? '';
    if (written !== ONLY_VALUES_CHANGED) return { service, action, reason: written };
    const [from, to] = [before?.file.services[service], rendered.file.services[service]];
    return { service, action, reason: from && to ? describeDifference(from, to) : written };
  });
  const removed = deployed.filter((live) => !declared.some(({ name }) => name === live.name));
  const keptTags = declared.flatMap(({ name, image }) => {
    const live = deployed.find((candidate) => candidate.name === name);
    const running = live?.labels[LABEL.image] ?? live?.labels[STACK_IMAGE_LABEL] ?? live?.image;
    if (!image || !running || image.includes('@') || Object.values(stack.built ?? {}).includes(image)) return [];
    return isSameImage(image, running) ? image : [];
  });
  return {
    services: [
      ...changes,
      ...removed.map(({ name }) => ({ service: keyOf(name), action: 'remove' as const, reason: '' })),
    ],
    keptTags: [...new Set(keptTags)],
  };
}

/** Leaves out the settings that Docker changes without replacing a task. */
function taskHashOf({ file }: RenderedStack, key: string): string {
  const { deploy: { placement, resources, restart_policy: policy, endpoint_mode: mode } = {}, ...service } =
    file.services[key] ?? {};
  const task = { ...service, depends_on: undefined, policies: [placement, resources, policy, mode ?? 'vip'] };
  return desiredFrom('', { ...file, services: { [key]: task } }).hash;
}

/** For a service whose text is the same, so a variable, a route or the edition has changed its translation. */
function describeDifference(from: ComposeService, to: ComposeService): string {
  const keysOf = (a: object = {}, b: object = {}) =>
    Object.keys({ ...a, ...b }).filter((key) => !isDeepStrictEqual(Reflect.get(a, key), Reflect.get(b, key)));
  const variables = keysOf(from.environment, to.environment).map((name) => `variable ${name}`);
  const others = [...keysOf(from, to), ...keysOf(from.deploy, to.deploy)];
  return nameList([...others.filter((key) => key !== 'environment' && key !== 'deploy'), ...variables], 8);
}
