import { pendingRequests } from '../../../model/data/requests.ts';
import { copiesOfSources } from '../../../model/data/volumes.ts';
import { STACK_LABEL, type StackState } from '../../../model/stack.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { backupMethodOf } from '../backups/method.ts';
import { isStoppedBySkep } from '../backups/missing-data.ts';
import { oncePerSituation } from '../data/users.ts';
import { protectionProblemOf, stackProblemOf } from '../data/verification.ts';
import { isJob } from '../drains/placement.ts';
import { isAvailable, type Node } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';
import { planStacks } from '../stacks/stacks.ts';

/** The conditions for a rollout's move that may come true by themselves. */

/** The plan of the stacks depends on that of the nodes, so their states are evaluated once more here. */
const stackStatesIn = oncePerSituation((situation) => planStacks(situation, true).states);

/** A forecast assumes that deployments succeed, and may lack their files. */
const stacksNamed = (names: readonly (string | undefined)[], situation: LiveSituation): readonly StackState[] =>
  situation.facts.isForecast ? [] : stackStatesIn(situation).filter(({ name }) => names.includes(name));

const stackNameOf = ({ labels }: ServiceView): string | undefined => labels[STACK_LABEL];

const stacksOf = (services: readonly ServiceView[], situation: LiveSituation): readonly StackState[] =>
  stacksNamed(services.map(stackNameOf), situation);

/** A stack that is held because its files could lose data, such as a renamed one. */
export const stackHeldForData = (situation: LiveSituation): StackState | undefined =>
  situation.facts.isForecast ? undefined : stackStatesIn(situation).find(({ dataHold }) => dataHold);

/** How long after its monitor period a service may keep a temporary pin. A move replaces one that stays longer. */
const MAX_UNPIN_DELAY_MS = 10 * 60_000;

/** A job keeps its pin until the next deployment. */
function isAboutToBeUnpinned(service: ServiceView, { record, now }: LiveSituation): boolean {
  const { startedAt, monitorMs = 0 } = service.deployment ?? {};
  const ageMs = now - (startedAt ?? record.rollout?.startedAt ?? now);
  return LABEL.pin in service.labels && !isJob(service) && ageMs < monitorMs + MAX_UNPIN_DELAY_MS;
}

/** Describes work that is changing the services of these volumes, so that they cannot be judged now. Otherwise null. */
export function changeInProgress(volumes: readonly string[], situation: LiveSituation): string | null {
  const services = situation.swarm.services.filter(({ localData }) => localData.some((name) => volumes.includes(name)));
  const stopped = services.find((service) => isStoppedBySkep(service, situation));
  if (stopped) return `${stopped.name} is stopped for a backup or restore`;
  const hasTemporaryPin = services.some((service) => isAboutToBeUnpinned(service, situation));
  // While a service is being renamed, none mounts its volume.
  const recordedStacks = copiesOfSources(situation.copies, volumes).map(({ stack }) => stack);
  const stack = stacksNamed([...services.map(stackNameOf), ...recordedStacks], situation).find(
    ({ state }) => state === 'Deploying' || (state === 'Healthy' && hasTemporaryPin),
  );
  return stack ? `stack ${stack.name} is being deployed` : null;
}

/** Describes work that goes before a move, which would block it: a release with its watch, or a restore. Otherwise null. */
export function urgentWork(services: readonly ServiceView[], situation: LiveSituation): string | null {
  const release = stacksOf(services, situation).find(
    ({ state, deployment }) =>
      deployment && deployment.phase !== 'done' && (state === 'Deploying' || state === 'Healthy'),
  );
  if (release) return `a release of stack ${release.name} is being deployed or watched`;
  const restore = pendingRequests(situation.record).find(({ intent }) => intent.kind === 'restore');
  return restore ? `${restore.service} waits for its restore` : null;
}

/** What is unhealthy about the node or the services that would move. The verification would fail on it too. */
export function healthProblemsOf(
  node: Node,
  services: readonly ServiceView[],
  situation: LiveSituation,
): readonly string[] {
  const { record, facts } = situation;
  const stack = stacksOf(services, situation).find(({ state }) => state !== 'Healthy');
  const withoutBackup = services.filter((service) => {
    const { good, failed, shrunk } = record.backups?.services[service.name] ?? {};
    return backupMethodOf(service) && service.replicas !== 0 && (failed || shrunk || (!good && !facts.isForecast));
  });
  const isActiveFormerManager = node.stage === 'demoted' && node.member?.availability === 'active';
  return [
    !isAvailable(node) && !isActiveFormerManager && 'the node is not ready and active',
    stack ? `stack ${stack.name} is ${stack.state}` : stackProblemOf(services, situation),
    ...withoutBackup.map(({ name }) => `the last backup of ${name} is missing or not good`),
  ].filter((problem) => typeof problem === 'string');
}

/**
 * A move is verified only once its destination is protected, and the source shows whether skep can protect instances.
 * After the launch, an instance that could not be read does not count, because one failed read would cost the new node.
 */
export function protectionProblemsOf(
  source: Node,
  destination: Node | undefined,
  situation: LiveSituation,
): readonly string[] {
  if (!source.machine.instance && (destination || situation.facts.isForecast)) return [];
  const problem = protectionProblemOf(source, situation);
  return problem === null ? [] : [problem];
}
