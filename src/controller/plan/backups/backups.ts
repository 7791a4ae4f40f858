import type { BackupState, BackupsNote, ServiceNote } from '../../../model/data/backups.ts';
import type { Step } from '../../../model/step.ts';
import { isUnderWay, planMoves } from '../moves/moves.ts';
import { isLive, type Situation } from '../situation.ts';
import { nextDue, startsAt } from './due.ts';
import { noteAfter } from './ended.ts';
import { newRestore, refused, sendOf, withoutStale } from './restores.ts';
import { stateOf } from './state.ts';
import { standStill, startOf } from './still.ts';
import { wayOf, whyNotStill } from './way.ts';
import { beginOf, endOf, resultOf } from './work.ts';

/** What is to be done about the backups of a cluster, and how each service fares. */
export interface BackupsPlan {
  readonly steps: readonly Step[];
  /** As the record should have it. Null: the document wants no backups. */
  readonly note: BackupsNote | null;
  readonly states: readonly BackupState[];
  /** When skep looks again without a hint, in ms. */
  readonly lookAgainMs: number | null;
}

/** How often skep looks at the container that works. Its end gives no hint. */
const RECHECK_MS = 5_000;
/** After the work was noted, or how it ended. */
const SOON_MS = 250;

/**
 * One work at a time, noted on the record before it begins: so a crash at any moment repeats it or goes on with it, and two
 * controllers do not both begin. Null: there is nothing to plan, or the swarm does not answer.
 */
export function planBackups(at: Situation): BackupsPlan | null {
  const { data, record, desired, now } = at;
  const declared = desired.spec.spec.backups;
  if (data === undefined || (!declared && !record.backups)) return null;
  const { work, services: noted, ...others } = record.backups ?? { services: {} };
  if (!isLive(at)) return null;
  const moving = planMoves(at);
  const starts = work?.still && (work.isOver || !declared) ? startOf(work, at) : [];
  if (!declared) {
    if (moving && isUnderWay(others.move))
      return { ...moving, note: { ...others, services: noted, ...moving.note }, states: [] };
    const steps = work ? [...endOf(work, at), ...starts] : [];
    return { steps, note: work && starts.length > 0 ? { work, services: noted } : null, states: [], lookAgainMs: null };
  }

  const wanted = at.swarm.services.filter((service) => !['none', undefined].includes(wayOf(service) as string));
  const services: Record<string, ServiceNote> = {};
  for (const service of wanted) if (wayOf(service)) services[service.name] = noted[service.name] ?? { since: now };
  const told = (known: BackupsNote, lookAgainMs: number | null, steps: readonly Step[] = []): BackupsPlan => {
    const note = { ...others, ...known };
    return { steps, note, states: wanted.map((service) => stateOf(service, note, at, declared)), lookAgainMs };
  };

  if (moving) return told({ services, ...moving.note }, moving.lookAgainMs, moving.steps);
  if (work?.isOver)
    return told({ ...(starts.length > 0 && { work }), services }, SOON_MS, [...endOf(work, at), ...starts]);
  if (work) {
    const standing = work.still ? standStill(work, work.still, at) : null;
    if (standing?.next) return told({ work: standing.next, services }, SOON_MS, standing.steps);
    const result = standing?.result ?? resultOf(work, at);
    if (result === null) return told({ work, services }, RECHECK_MS, beginOf(work, at));
    const note = services[work.service];
    if (note) services[work.service] = noteAfter(note, work, result, declared.keep, now);
    const { still } = work;
    const landed = still?.to !== undefined && result.problem === null && { still: { ...still, home: still.to } };
    return told({ work: { ...work, ...landed, isOver: true }, services }, SOON_MS);
  }
  for (const [name, note] of Object.entries(services)) services[name] = withoutStale(note, now);
  const asked = at.swarm.services.flatMap((service) => {
    const note = services[service.name];
    const restored = note && newRestore(record.intents, service.name, note);
    const why = wayOf(service) === 'files' ? whyNotStill(service, at.swarm) : null;
    return restored
      ? [[service.name, { ...note, restored: why === null ? restored : refused(restored, why, now) }] as const]
      : [];
  });
  if (asked.length > 0) return told({ services: { ...services, ...Object.fromEntries(asked) } }, SOON_MS);
  const sent = at.swarm.services.flatMap((service) => sendOf(service, services[service.name]));
  if (sent.length > 0) return told({ services }, RECHECK_MS, sent);
  const next = nextDue(at, services, declared);
  const note = next && services[next.service];
  if (!next || !note) return told({ services }, startsAt(at, services, declared));
  const { restored, ...begun } = next;
  if (restored) services[next.service] = { ...note, restored };
  if (next.act.kind === 'backup') services[next.service] = { ...note, triedAt: now };
  return told({ work: begun, services }, SOON_MS);
}
