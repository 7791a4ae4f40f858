import type { BackupsRecord } from '../../../model/data/backups.ts';
import { type Move, servicesInMove } from '../../../model/data/move.ts';
import type { RecordedWork } from '../../../model/data/recorded-work.ts';
import type { MachineId } from '../../../model/ids.ts';
import { isoTime } from '../../../model/iso-time.ts';
import { pinnedNodeFromConstraints } from '../../../model/policy/pinned-node.ts';
import type { Intent } from '../../../model/record.ts';
import type { Step } from '../../../model/step.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import type { SwarmView } from '../../../model/swarm/swarm-view.ts';
import { beginOf, endOf, resultOf, troubleOf } from '../data-work.ts';
import type { LiveSituation } from '../situation.ts';
import { mayMove, reasonNotAcceptingTasks } from './may-move.ts';
import { cancelMove, isStoppedByMove, type MoveObservation, planMove } from './move.ts';
import { outdatedAfter } from './outdated.ts';

/** The plan for the move in progress. */
interface Moving {
  readonly steps: readonly Step[];
  /** Must be on the record before the work starts. */
  readonly note: Pick<BackupsRecord, 'move' | 'work' | 'outdated'>;
  readonly lookAgainMs: number;
}

/** Polling intervals. Each phase of the downtime usually ends within `EAGER_MS`, and clients wait for every poll. */
const POLL_MS = { running: 1_000, stopped: 300, eager: 50 } as const;
const EAGER_MS = 1_500;

/** The delay after a phase was recorded. */
const REQUEUE_MS = 1;

export const isMoveInProgress = (move: Move | undefined): boolean => move !== undefined && move.phase !== 'over';

/**
 * Moves one service at a time; no backup or restore starts meanwhile. Null: no move is requested, or other work must finish
 * first.
 */
export function planMoves(at: LiveSituation): Moving | null {
  const { record, now, desired } = at;
  const { move, work } = record.backups ?? {};
  if (move && isMoveInProgress(move)) {
    const back = desired.spec.spec.backups
      ? applyCancellation(move, record.intents, now)
      : cancelMove(move, now, 'spec.backups was removed from the cluster spec');
    return back === move ? advanceMove(move, at) : recordPhase(back, at);
  }
  // A move has containers on both nodes.
  if (move && work?.isOver && work.service === move.service && work.act.kind === 'aside') {
    const steps = [move.from, move.to].flatMap((hostname) => endOf({ ...work, machine: machineOf(hostname, at) }, at));
    return { steps, note: { move }, lookAgainMs: REQUEUE_MS };
  }
  const asked = work ? undefined : record.intents.find((one) => one.kind === 'move' && one.at > (move?.asked ?? 0));
  return asked ? { steps: [], note: { move: startMove(asked, at) }, lookAgainMs: REQUEUE_MS } : null;
}

/** A request to move the service to its source node cancels the move. */
function applyCancellation(move: Move, intents: readonly Intent[], now: number): Move {
  const { service, from, asked } = move;
  const back = intents.find(
    (one) => one.kind === 'move' && one.service === service && one.to === from && one.at > asked,
  );
  const next = back ? cancelMove(move, now, `canceled by ${back.by}`) : move;
  return next === move || !back ? move : { ...next, asked: back.at };
}

function startMove({ service = '', to = '', at: asked, limitMs = 0 }: Intent, at: LiveSituation): Move {
  const { now, swarm, nodes } = at;
  const common = { asked, limitMs, since: now, roundAt: now, rounds: 0, failures: 0 };
  const movable = mayMove(service, to, swarm);
  const why = movable.ok ? composeConstraintConflict(servicesInMove(movable.value), to, at) : movable.problem;
  if (!movable.ok || why !== null)
    return { service, to, from: '', sources: [], replicas: 0, ...common, phase: 'over', why: why ?? '' };
  const things = nodes.find(({ member }) => member?.hostname === to)?.machine.things;
  const isFresh = things?.every(({ kind, name }) => kind === 'free' || !movable.value.sources.includes(name)) === true;
  return { ...movable.value, ...common, phase: 'copy', ...(isFresh && { isFresh }) };
}

/** Why the next deployment of the stack would be held after the move. Null: the compose file allows the destination. */
function composeConstraintConflict(
  services: readonly string[],
  to: string,
  { stacks, swarm }: LiveSituation,
): string | null {
  const declared = stacks.flatMap(({ desired }) => (desired?.ok ? desired.value.services : []));
  const member = swarm.members.find(({ hostname }) => hostname === to);
  const kept = declared.find(
    ({ name, data }) => member && services.includes(name) && !meetsConstraints(data?.constraints ?? [], member),
  );
  if (!kept) return null;
  return `the compose file excludes ${to} for ${kept.name} (${kept.data?.constraints.join(' and ')}); change the constraint to allow ${to} first. skep holds that deployment until the data has moved`;
}

function advanceMove(move: Move, at: LiveSituation): Moving {
  const work = at.record.backups?.work;
  const result = work ? resultOf(work, at) : null;
  const trouble = work && troubleOf(work, at);
  const { next, place, others } = planMove(trouble ? { ...move, trouble } : move, observeMove(move, at, result));
  const why = `${move.service} is moving to ${move.to} with its data`;
  const places = { ...others, ...(place && { [move.service]: place }) };
  const steps = at.swarm.services.flatMap(({ id, name, version }): readonly Step[] => {
    const to = places[name];
    return to ? [{ kind: 'place-service', service: id, name, version, to, why }] : [];
  });
  if (next.phase === move.phase && next.since === move.since && (work || actOf(move) === null)) {
    const begins = work && result === null ? beginOf(work, at) : [];
    const note = { move: next, ...(work && { work }) };
    return { steps: [...steps, ...begins], note, lookAgainMs: pollInterval(next, at.now) };
  }
  // A canceled move leaves only copies on the destination.
  const left = move.phase === 'tidy' && move.isFresh ? { ...move, from: move.to, to: move.from } : move;
  const isPutAside = (move.phase === 'aside' || left !== move) && result?.problem === null;
  const { note, lookAgainMs } = recordPhase(next, at);
  const outdated = isPutAside ? { outdated: outdatedAfter(left, at.record.backups?.outdated) } : {};
  return { steps: [...steps, ...standbysFor(next, at)], note: { ...note, ...outdated }, lookAgainMs };
}

function pollInterval(move: Move, now: number): number {
  if (move.stoppedAt === undefined) return POLL_MS.running;
  return isStoppedByMove(move) && now - move.since < EAGER_MS ? POLL_MS.eager : POLL_MS.stopped;
}

/** Starts the containers of the final copy during a catch-up round, so that their startup does not add to the downtime. */
function standbysFor(move: Move, at: LiveSituation): readonly Step[] {
  if (move.phase !== 'bring' || move.rounds === 0) return [];
  return (['last-copy', 'last-bring'] as const).flatMap((phase) => {
    const first = workOf({ ...move, phase, finalCopies: 1 }, at);
    if (!first) return [];
    const { machine, id, service, act } = first;
    return [{ kind: 'prepare-data-work', machine, work: { id, service, act }, why: 'this shortens the downtime' }];
  });
}

/** The work of a phase is recorded together with the phase, before it starts. */
function recordPhase(move: Move, at: LiveSituation): Moving {
  const before = at.record.backups?.work;
  const work = workOf(move, at);
  const last = move.phase === 'over' && before ? { ...before, isOver: true as const } : null;
  const noted = work ?? last;
  return { steps: [], note: { move, ...(noted && { work: noted }) }, lookAgainMs: REQUEUE_MS };
}

function workOf(move: Move, at: LiveSituation): RecordedWork | null {
  const { phase, service, asked, finalCopies = 0 } = move;
  const next = actOf(move);
  // The ID of final work is known before the service stops, for its standby container. Every attempt has its own.
  const attempt =
    phase === 'last-copy' || phase === 'last-bring' ? `${phase}-${asked}-${finalCopies}` : at.record.revision;
  return next && { id: `${attempt}-${service}`, machine: machineOf(next.on, at), service, act: next.act, at: at.now };
}

/** The work of a phase, and the node that does it. Null: the phase has none. */
function actOf(move: Move): { readonly on: string; readonly act: RecordedWork['act'] } | null {
  const { phase, from, to, sources, rounds, copied, asked } = move;
  const aside = { kind: 'aside', sources, mark: markOf('moved', asked) } as const;
  const { id: backup = '', bytes = 0 } = copied ?? {};
  const mark = markOf('before', asked);
  const restore = { kind: 'restore', way: 'files', backup, bytes, sources, mark, isOfMove: true } as const;
  switch (phase) {
    case 'copy':
      return { on: from, act: { kind: 'copy', sources, round: rounds === 0 ? 'first' : 'again' } };
    case 'last-copy':
      return { on: from, act: { kind: 'copy', sources, round: 'last' } };
    case 'bring':
      return { on: to, act: { ...restore, isAhead: true } };
    case 'last-bring':
      return { on: to, act: restore };
    case 'aside':
      return { on: from, act: aside };
    case 'tidy':
      // A later move reuses data marked as moved, so the node's own earlier data must not get that mark.
      return { on: to, act: move.isFresh ? aside : { ...aside, mark } };
    default:
      return null;
  }
}

/** In UTC, for example `_moved_20261223_021005`. */
const markOf = (what: string, at: number): string =>
  ['', what, ...isoTime(at).slice(0, 19).replaceAll(/[-:]/g, '').split('T')].join('_');

const machineOf = (hostname: string, { nodes }: LiveSituation): MachineId =>
  nodes.find(({ member }) => member?.hostname === hostname)?.machine.id ?? (hostname as MachineId);

function observeMove(move: Move, { swarm, now }: LiveSituation, result: MoveObservation['result']): MoveObservation {
  const names = servicesInMove(move);
  const moving = swarm.services.filter(({ name }) => names.includes(name));
  const seen = moving.map((one) => {
    const { name, version, replicas } = one;
    return [name, { version, home: pinnedNodeFromConstraints(one), replicas: replicas ?? 0 }] as const;
  });
  const { [move.service]: service = null, ...others } = Object.fromEntries(seen);
  return {
    now,
    service,
    others,
    tasks: moving.flatMap(({ id, name }) =>
      swarm.tasks
        .filter(({ serviceId, nodeId }) => serviceId === id && nodeId !== null)
        .map(({ desired, state }) => ({ service: name, runs: desired === 'running' && state === 'running' })),
    ),
    result,
    obstacle:
      reasonNotAcceptingTasks(swarm.members.find(({ hostname }) => hostname === move.to)) ?? newVolumeUser(move, swarm),
  };
}

/** A service that was deployed during the move would keep writing to the old volume. Null: there is none. */
function newVolumeUser(move: Move, { services }: SwarmView): string | null {
  const others = services.filter(({ name }) => !servicesInMove(move).includes(name));
  const found = others.find(({ localData }) => localData.some((source) => move.sources.includes(source)));
  return found
    ? `${found.name} started using a volume of ${move.service} during the move; repeat the move to take both services`
    : null;
}
