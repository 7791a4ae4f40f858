import type { BackupsNote } from '../../../model/data/backups.ts';
import { type Move, movingWith } from '../../../model/data/move.ts';
import type { NotedWork } from '../../../model/data/noted-work.ts';
import type { MachineId } from '../../../model/ids.ts';
import { isoTime } from '../../../model/iso-time.ts';
import { homeIn } from '../../../model/policy/home.ts';
import type { Intent } from '../../../model/record.ts';
import type { Step } from '../../../model/step.ts';
import { meetsConstraints } from '../../../model/swarm/constraints.ts';
import type { SwarmView } from '../../../model/swarm/swarm-view.ts';
import { beginOf, endOf, resultOf, troubleOf } from '../backups/work.ts';
import type { LiveSituation } from '../situation.ts';
import { mayMove, whyClosed } from './may-move.ts';
import { callOff, type MoveSight, planMove } from './move.ts';
import { outdatedAfter } from './outdated.ts';

/** What follows for the service that is on its way. */
interface Moving {
  readonly steps: readonly Step[];
  /** As the record should have it before anything of it begins. */
  readonly note: Pick<BackupsNote, 'move' | 'work' | 'outdated'>;
  readonly lookAgainMs: number;
}

/** How often skep looks, while the service runs and while it does not. Our choice. */
const RECHECK_MS = { runs: 2_000, stands: 300 } as const;

/** After something was noted. */
const SOON_MS = 50;

export const isUnderWay = (move: Move | undefined): boolean => move !== undefined && move.phase !== 'over';

/**
 * Moves one service at a time, and no other work on data begins meanwhile. Null: none is to be moved, or other work has to end
 * first.
 */
export function planMoves(at: LiveSituation): Moving | null {
  const { record, now, desired } = at;
  const { move, work } = record.backups ?? {};
  if (move && isUnderWay(move)) {
    const back = desired.spec.spec.backups
      ? calledOff(move, record.intents, now)
      : callOff(move, now, 'its document has no spec.backups any more');
    return back === move ? goOn(move, at) : entered(back, at);
  }
  // The containers of a move are on two nodes.
  if (move && work?.isOver && work.service === move.service && work.act.kind === 'aside') {
    const steps = [move.from, move.to].flatMap((hostname) => endOf({ ...work, machine: machineOf(hostname, at) }, at));
    return { steps, note: { move }, lookAgainMs: SOON_MS };
  }
  const asked = work ? undefined : record.intents.find((one) => one.kind === 'move' && one.at > (move?.asked ?? 0));
  return asked ? { steps: [], note: { move: begun(asked, at) }, lookAgainMs: SOON_MS } : null;
}

/** A move to where the service came from is the way back. */
function calledOff(move: Move, intents: readonly Intent[], now: number): Move {
  const { service, from, asked } = move;
  const back = intents.find(
    (one) => one.kind === 'move' && one.service === service && one.to === from && one.at > asked,
  );
  const next = back ? callOff(move, now, `${back.by} called it off`) : move;
  return next === move || !back ? move : { ...next, asked: back.at };
}

function begun({ service = '', to = '', at: asked, limitMs = 0 }: Intent, at: LiveSituation): Move {
  const { now, swarm, nodes } = at;
  const common = { asked, limitMs, since: now, roundAt: now, rounds: 0, failures: 0 };
  const movable = mayMove(service, to, swarm);
  const why = movable.ok ? keptOffByFile(movingWith(movable.value), to, at) : movable.problem;
  if (!movable.ok || why !== null)
    return { service, to, from: '', sources: [], replicas: 0, ...common, phase: 'over', why: why ?? '' };
  const things = nodes.find(({ member }) => member?.hostname === to)?.machine.things;
  const isFresh = things?.every(({ kind, name }) => kind === 'free' || !movable.value.sources.includes(name)) === true;
  return { ...movable.value, ...common, phase: 'copy', ...(isFresh && { isFresh }) };
}

/** The next deployment of its stack would be held there. Null: no file says otherwise. */
function keptOffByFile(services: readonly string[], to: string, { stacks, swarm }: LiveSituation): string | null {
  const declared = stacks.flatMap(({ desired }) => (desired?.ok ? desired.value.services : []));
  const member = swarm.members.find(({ hostname }) => hostname === to);
  const kept = declared.find(
    ({ name, data }) => member && services.includes(name) && !meetsConstraints(data?.constraints ?? [], member),
  );
  if (!kept) return null;
  const what = kept.name === services[0] ? 'it' : kept.name;
  return `the file of its stack keeps ${what} off ${to}, by ${kept.data?.constraints.join(' and ')}; write ${to} there first: skep holds that until the data is there`;
}

function goOn(move: Move, at: LiveSituation): Moving {
  const work = at.record.backups?.work;
  const result = work ? resultOf(work, at) : null;
  const trouble = work && troubleOf(work, at);
  const { next, place, others } = planMove(trouble ? { ...move, trouble } : move, sightOf(move, at, result));
  const why = `it moves to ${move.to} with its data`;
  const places = { ...others, ...(place && { [move.service]: place }) };
  const steps = at.swarm.services.flatMap(({ id, name, version }): readonly Step[] => {
    const to = places[name];
    return to ? [{ kind: 'place-service', service: id, name, version, to, why }] : [];
  });
  if (next.phase === move.phase && next.since === move.since && (work || actOf(move) === null)) {
    const begins = work && result === null ? beginOf(work, at) : [];
    const lookAgainMs = RECHECK_MS[next.stoppedAt === undefined ? 'runs' : 'stands'];
    return { steps: [...steps, ...begins], note: { move: next, ...(work && { work }) }, lookAgainMs };
  }
  // A move that was called off leaves only copies on the new node.
  const left = move.phase === 'tidy' && move.isFresh ? { ...move, from: move.to, to: move.from } : move;
  const isPutAside = (move.phase === 'aside' || left !== move) && result?.problem === null;
  const { note, lookAgainMs } = entered(next, at);
  const outdated = isPutAside ? { outdated: outdatedAfter(left, at.record.backups?.outdated) } : {};
  return { steps, note: { ...note, ...outdated }, lookAgainMs };
}

/** The record names the work of a phase with the phase, before it begins. */
function entered(move: Move, at: LiveSituation): Moving {
  const { record, now } = at;
  const before = record.backups?.work;
  const next = actOf(move);
  const id = `${record.revision}-${move.service}`;
  const work: NotedWork | null = next && {
    id,
    machine: machineOf(next.on, at),
    service: move.service,
    act: next.act,
    at: now,
  };
  const last = move.phase === 'over' && before ? { ...before, isOver: true as const } : null;
  const noted = work ?? last;
  return { steps: [], note: { move, ...(noted && { work: noted }) }, lookAgainMs: SOON_MS };
}

/** The work of a phase, and the node that does it. Null: it has none. */
function actOf(move: Move): { readonly on: string; readonly act: NotedWork['act'] } | null {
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
      // The next move builds on a folder of moves. What the node had of its own must not get into one.
      return { on: to, act: move.isFresh ? aside : { ...aside, mark } };
    default:
      return null;
  }
}

/** By UTC, e.g. `_moved_20261223_021005`. */
const markOf = (what: string, at: number): string =>
  ['', what, ...isoTime(at).slice(0, 19).replaceAll(/[-:]/g, '').split('T')].join('_');

const machineOf = (hostname: string, { nodes }: LiveSituation): MachineId =>
  nodes.find(({ member }) => member?.hostname === hostname)?.machine.id ?? (hostname as MachineId);

function sightOf(move: Move, { swarm, now }: LiveSituation, result: MoveSight['result']): MoveSight {
  const names = movingWith(move);
  const moving = swarm.services.filter(({ name }) => names.includes(name));
  const seen = moving.map((one) => {
    const { name, version, replicas } = one;
    return [name, { version, home: homeIn(one), replicas: replicas ?? 0 }] as const;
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
    obstacle: whyClosed(swarm.members.find(({ hostname }) => hostname === move.to)) ?? newcomer(move, swarm),
  };
}

/** A service that was deployed meanwhile would go on to write. Null: there is none. */
function newcomer(move: Move, { services }: SwarmView): string | null {
  const others = services.filter(({ name }) => !movingWith(move).includes(name));
  const found = others.find(({ localData }) => localData.some((source) => move.sources.includes(source)));
  return found ? `${found.name} uses its volume, too, since the move began: move them again` : null;
}
