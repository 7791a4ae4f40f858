import { SKEP } from '../../model/commands.ts';
import { recordedCopies } from '../../model/data/legacy-volumes.ts';
import { isStoppedByMove, type Move, servicesInMove } from '../../model/data/move.ts';
import { moveSourceOf, refusesDataWork } from '../../model/data/move-source.ts';
import { copiesOfSources } from '../../model/data/volumes.ts';
import { formatUtcTime, isoTime } from '../../model/iso-time.ts';
import type { Observed } from '../../model/observed.ts';
import { pinnedNodeFromConstraints } from '../../model/policy/pinned-node.ts';
import { keptRoundOf, keptSnapshotOf } from '../../model/problems/recovery-steps.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { SwarmView } from '../../model/swarm/swarm-view.ts';
import { ALL_CHANGES } from '../plan/lifecycle/effective-spec.ts';
import { withObservedDowntime } from '../plan/moves/observe-move.ts';
import type { StatusInput } from './status-input.ts';

/** How long the status shows a finished move. */
const FINISHED_MOVE_VISIBLE_MS = 24 * 3_600_000;

/** The status of the current or latest move. */
export function moveOf({ record, observed, plan }: StatusInput): Pick<ClusterStatus, 'move'> {
  if (!record?.backups?.move) return {};
  const recorded = record.backups.move;
  const swarm = observed.swarm.ok && observed.swarm.value;
  // Planning stops during a pause, so the record does not get the end of the downtime.
  const isPaused = recorded.phase !== 'over' && plan.holds.some(({ what }) => what === ALL_CHANGES);
  const move = swarm && isPaused ? withObservedDowntime(recorded, swarm, observed.now) : recorded;
  const isDelivering = move.finalVersion !== undefined && isStoppedByMove(move);
  const keptSnapshot = isDelivering ? move.copied?.id : keptSnapshotOf(record.backups);
  const keptRound = keptRoundOf(record.backups);
  // The prompt of a restore names the snapshot, and so does the alert of a service whose node is lost.
  const isNeeded =
    (keptSnapshot || keptRound) &&
    servicesInMove(move).some((name) => record.backups?.services[name] || (swarm && hasLostNode(name, swarm)));
  if (move.phase === 'over' && observed.now - move.since > FINISHED_MOVE_VISIBLE_MS && !isNeeded) return {};
  const { service, others, from, to, asked, awayMs } = move;
  const downtime = awayMs === undefined ? {} : { awaySeconds: Math.round(awayMs / 1_000) };
  const companions = others && { with: Object.keys(others) };
  const wayBack = mayNeedToReturn(move, record, observed) && { moveBack: SKEP.move(record.cluster, service, from) };
  return {
    move: {
      service,
      ...companions,
      from,
      to,
      askedAt: isoTime(asked),
      ...stateOf(move, observed),
      ...downtime,
      ...wayBack,
      ...(keptSnapshot && { keptSnapshot }),
      ...(keptRound && { keptRound }),
    },
  };
}

function hasLostNode(service: string, { services, members }: SwarmView): boolean {
  const view = services.find(({ name }) => name === service);
  const pin = view && pinnedNodeFromConstraints(view);
  return Boolean(pin) && !members.some(({ hostname, state }) => hostname === pin && state !== 'down');
}

/** Whether a service that has moved has not run yet or is not verified, while both nodes are ready for a move back. */
function mayNeedToReturn(move: Move, record: ClusterRecord, { swarm, data }: Observed): boolean {
  const { phase, why, from, to, sources, awayMs } = move;
  const { members = [], services = [] } = (swarm.ok && swarm.value) || {};
  const isReady = (node: string) => members.some(({ hostname, state }) => hostname === node && state === 'ready');
  const isPinned = services.some((view) => view.name === move.service && pinnedNodeFromConstraints(view) === to);
  if (phase !== 'over' || why !== undefined || !isPinned || !isReady(from) || !isReady(to)) return false;
  if (move.isUncertain || refusesDataWork(to, record, data)) return false;
  const copies = copiesOfSources(recordedCopies(record, services), sources);
  // The move would then take other data back than it has delivered.
  if (copies.some((copy) => copy.disk?.node === from && moveSourceOf(copy, record, services)?.isDiverged)) return false;
  return awayMs === undefined || copies.some(({ disk, unverified }) => disk?.node === from && unverified);
}

type State = Pick<NonNullable<ClusterStatus['move']>, 'state' | 'because'>;

function stateOf(move: Move, observed: Observed): State {
  const { phase, why = '', trouble, rounds, from, to, replicas, stoppedAt, awayMs } = move;
  const retrySuffix = trouble === undefined ? '' : `; retrying after an error: ${trouble}`;
  const isRunning = stoppedAt === undefined || awayMs !== undefined || replicas === 0;
  switch (phase) {
    case 'copy':
    case 'bring': {
      const activity = rounds === 0 ? `copying the data to ${to}` : `copying changes to ${to} (round ${rounds + 1})`;
      return { state: 'Copying', because: `${activity} while the service runs on ${from}${retrySuffix}` };
    }
    case 'stop':
    case 'last-copy':
    case 'last-bring':
    case 'start': {
      const since = `stopped since ${formatUtcTime(stoppedAt ?? 0)}`;
      return { state: 'Away', because: `${since} for the final copy to ${to}${retrySuffix}` };
    }
    case 'return':
    case 'tidy':
      return isRunning
        ? { state: 'NotMoved', because: why }
        : { state: 'Away', because: `restarting on ${from}: ${why}` };
    case 'aside':
      return isRunning
        ? { state: 'Moved', because: outcomeOf(move, observed) }
        : { state: 'Away', because: `starting on ${to}` };
    case 'over':
      if (why !== '')
        return {
          state: 'NotMoved',
          because: isRunning ? why : `${why}; ${describeMissingTasks(replicas)} on ${from} yet`,
        };
      return { state: 'Moved', because: outcomeOf(move, observed) };
  }
}

const describeMissingTasks = (replicas: number): string =>
  replicas > 1 ? 'not all tasks are running' : 'no task is running';

/** What has happened to the service of a finished move since. Null while it is on a working destination, or if that is unknown. */
function describeDeparture({ phase, service, to }: Move, { swarm }: Observed): string | null {
  const view = swarm.ok && swarm.value;
  if (!view || phase !== 'over') return null;
  if (!view.services.some((one) => one.name === service && pinnedNodeFromConstraints(one) === to))
    return `the service is no longer pinned to ${to}`;
  const isUp = view.members.some(({ hostname, state }) => hostname === to && state !== 'down');
  return isUp ? null : `${to} is down or has left the swarm`;
}

function outcomeOf(move: Move, observed: Observed): string {
  const { phase, from, to, replicas, awayMs, trouble } = move;
  const notRunning = replicas === 0 ? 'the service remains scaled to 0' : `${describeMissingTasks(replicas)} there yet`;
  const onDestination = awayMs === undefined ? `the data is on ${to}, and ${notRunning}` : `running on ${to}`;
  const outcome = describeDeparture(move, observed) ?? onDestination;
  return trouble === undefined || phase !== 'over'
    ? outcome
    : `${outcome}; skep could not set the outdated data on ${from} aside: ${trouble}`;
}
