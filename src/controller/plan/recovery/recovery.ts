import { SKEP } from '../../../model/commands.ts';
import type { Hold } from '../../../model/hold.ts';
import { lostIn, withLost } from '../../../model/hosts/lost.ts';
import { tellSilent } from '../../../model/hosts/silence.ts';
import { MANAGERS, type MachineId } from '../../../model/ids.ts';
import { timeInWords } from '../../../model/iso-time.ts';
import { describeProblem } from '../../../model/problem.ts';
import { areTheirs } from '../../../model/provider-traits.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import { isBegun, type Recovery } from '../../../model/recovery.ts';
import { DOCKERS_SECURITY } from '../../../model/swarm/swarm-security.ts';
import { describeSilence, isExpired, type Node } from '../nodes.ts';
import { requestFor } from '../pools/machines.ts';
import { latestIntent, recordStep, stamp } from '../record.ts';
import type { Situation } from '../situation.ts';
import { doing, type Exception, heldBy, spend, waitingFor } from './exception.ts';
import { planNewSwarm } from './new-swarm.ts';
import { mayComeBack, oldManagers, removalsOf, stopsOf, WHAT } from './old-managers.ts';
import { lockedHold, patience, silentSwarm } from './silent-swarm.ts';

/**
 * No new cluster is forced this close to the recovery intent's expiry. After expiry skep restarts stopped old managers,
 * which would form a second swarm. Equals the request's timeout (providers/swarm/membership.ts).
 */
const TOO_LATE_MS = 60_000;

const withoutExpired = ({ intents }: ClusterRecord): ClusterRecord['intents'] =>
  intents.filter(({ kind, recovery }) => kind !== 'recover' || isBegun(recovery));

/** Whether the recovery applies to the swarm named in the record. */
export const isAbout = (recovery: Recovery, record: ClusterRecord): boolean =>
  record.swarmId === recovery.swarmId ||
  (recovery.how === 'restore' && record.swarmId === recovery.restored) ||
  isGivenUp(recovery, record);

/** The recovery's swarm has been abandoned, and the new one does not exist yet. */
const isGivenUp = (recovery: Recovery, { swarmId, givenUp = [] }: ClusterRecord): boolean =>
  recovery.how === 'start-over' && swarmId === null && givenUp.includes(recovery.swarmId);

/**
 * Plans an operator-approved recovery from a lost quorum or lost managers (safety.md 3). Nothing that may be needed
 * again is removed before the swarm responds. Until then, old managers that cannot be kept are only stopped. The
 * recovery ends when the swarm responds and they are gone.
 *
 * Returns null if no recovery was approved, or normal planning can do the rest.
 */
export function planRecovery(at: Situation): Exception | null {
  const { desired, record, swarm, nodes, now, facts } = at;
  const intent = latestIntent(record, 'recover');
  if (intent === null) return null;
  const recovery = intent.recovery;
  const over = (why: string) => spend(record, 'recover', why, facts);
  if (recovery === undefined || !isAbout(recovery, record)) return over('the agreed recovery was about another swarm');
  const isNew = isGivenUp(recovery, record);
  const isTheirs = areTheirs(desired.spec.spec.provider);
  if (swarm !== null) {
    const isOld = isNew && swarm.id === recovery.swarmId;
    const gone = isOld || isTheirs ? [] : removalsOf(nodes, recovery.removes);
    return gone.length > 0
      ? doing(gone)
      : spend(
          withLost({ ...record, recoveredAt: now }, isOld ? record.lost : lostIn(record)),
          'recover',
          'its swarm answers',
          facts,
        );
  }
  if (isNew) return null;
  if (intent.until !== null && now >= intent.until) {
    const why = 'the agreed recovery has expired';
    if (!isBegun(recovery))
      return doing([recordStep(stamp({ ...record, intents: withoutExpired(record) }, facts), why)]);
    // The survivor's disk may hold a swarm that has continued without the others.
    return nodes.some(({ machine }) => machine.id === recovery.survivor)
      ? null
      : over(`${why}, and ${recovery.survivor} is gone`);
  }
  const isUnlocked = recovery.how === 'survivor' && recovery.isUnlocked === true;
  const locked = isUnlocked ? null : lockedHold(nodes, desired.spec);
  if (locked) return heldBy([{ ...locked, release: withKey(record) }]);
  const election = electionOf(at);
  if (election !== null) return waitingFor(election);
  const goesOnWith =
    recovery.how === 'survivor' ? recovery.survivor : recovery.how === 'restore' ? recovery.machine : null;
  const olds = oldManagers(nodes, goesOnWith);
  if (recovery.how === 'survivor' && intent.until !== null && intent.until - now < TOO_LATE_MS) {
    return waitingFor(
      `it is too late to begin the agreed recovery; after ${timeInWords(intent.until)} run ${SKEP.recover(record.cluster)} again`,
    );
  }
  if (recovery.how !== 'survivor' && olds.some(({ machine }) => machine.engine?.isManager)) {
    return over('a manager of the swarm answers: the operator agreed while none did');
  }
  const dangers = mayComeBack(olds, recovery.removes, isTheirs);
  if (dangers.length > 0) {
    const silent = olds.flatMap(({ machine }) =>
      machine.engine || recovery.removes.includes(machine.id) ? [] : [machine],
    );
    const cure = isTheirs
      ? tellSilent(silent, record.cluster).cure
      : `the old managers answer: ${patience(isManager(nodes, goesOnWith))}`;
    return heldBy([returnHold(record, dangers, cure)]);
  }
  // skep cannot stop an unreachable server: see returned.ts.
  const stops = stopsOf(isTheirs ? olds.filter(({ machine }) => machine.engine !== null) : olds, recovery.removes);
  if (stops.length > 0) return doing(stops);
  switch (recovery.how) {
    case 'survivor':
      return record.security?.autolock && !isUnlocked ? heldBy([keysHold(record)]) : goOn(at, recovery);
    case 'restore':
      return makeRoom(at, recovery);
    case 'start-over':
      return planNewSwarm(
        at,
        nodes.filter(({ machine }) => !recovery.removes.includes(machine.id)),
      );
  }
}

/** The wait message if enough managers are reachable to elect a leader soon. Null if the quorum is lost. */
function electionOf(at: Situation): string | null {
  if (at.silence === null) return null;
  return silentSwarm(at, at.facts.silentSince, describeProblem(at.silence)).waits[0]?.what ?? null;
}

/** Starts the survivor if it is stopped, then forces a new cluster with it as the only manager. */
function goOn({ record, nodes, facts }: Situation, recovery: Extract<Recovery, { how: 'survivor' }>): Exception {
  const { survivor, removes } = recovery;
  const machine = nodes.find((n) => n.machine.id === survivor)?.machine;
  const again = (why: string) => heldBy([survivorHold(record, survivor, why)]);
  if (machine === undefined) return again('it is gone');
  const why = 'it is to be the only manager of its swarm';
  if (machine.state === 'stopped') return doing([{ kind: 'start-machine', machine: survivor, why }]);
  if (machine.engine === null) return waitingFor(describeSilence(machine));
  // An engine reads the keys on its disk only when it starts, so stop it first.
  if (machine.engine.swarm === 'locked')
    return doing([{ kind: 'stop-machine', machine: survivor, why: 'it was unlocked' }]);
  if (isExpired(machine)) {
    // Docker can force a new cluster from an expired certificate, but only on an engine that is not in a swarm.
    return doing([{ kind: 'stop-machine', machine: survivor, setsAside: true, why: 'its certificate ended' }]);
  }
  if (!machine.engine.isManager && !machine.engine.holdsSwarm) return again('it is no manager');
  if (removes.length > 0 && !isBegun(recovery)) {
    const begun = { ...recovery, isBegun: true } as const;
    const intents = record.intents.map((i) => (i === latestIntent(record, 'recover') ? { ...i, recovery: begun } : i));
    const note = `${survivor} goes on alone: ${removes.join(', ')} must not come back`;
    return doing([recordStep(stamp({ ...record, intents }, facts), note)]);
  }
  const security = record.security ?? { ...DOCKERS_SECURITY, autolock: recovery.wasLocked === true };
  return doing([{ kind: 'force-new-cluster', machine: survivor, security, why }]);
}

/**
 * Prepares a restore: persists the restored swarm's ID, creates the first manager at an address that the workers know,
 * and stops it.
 */
function makeRoom(
  { desired, record, infrastructure: { machines, shared }, facts }: Situation,
  recovery: Extract<Recovery, { how: 'restore' }>,
): Exception {
  const { machine: id, address, restored } = recovery;
  if (record.swarmId !== restored) {
    const next = stamp({ ...record, swarmId: restored }, facts);
    return doing([recordStep(next, `a backup of swarm ${restored} is to be restored`)]);
  }
  if (shared.state !== 'ready') {
    const forwardTo = shared.forwardTo ?? [];
    return doing([{ kind: 'ensure-carriers', forwardTo, why: 'nothing carries its machines' }]);
  }
  const [pool] = desired.pools;
  const machine = machines.find((m) => m.id === id);
  if (machine === undefined) {
    const request = { ...requestFor(pool, id, pool.zones[0] ?? ''), address };
    const why = 'a backup is to be put into it';
    return doing([{ kind: 'grow-pool', pool: MANAGERS, count: pool.count, machines: [request], why }]);
  }
  if (machine.state === 'stopped' && !machine.neverStarted) return waitingFor(`${id} waits for the backup`);
  if (machine.state === 'stopped') return doing([{ kind: 'start-machine', machine: id, why: 'it was never started' }]);
  if (machine.engine === null) return waitingFor(describeSilence(machine));
  return doing([{ kind: 'stop-machine', machine: id, why: 'a backup is put in while its engine is stopped' }]);
}

const isManager = (nodes: readonly Node[], id: MachineId | null): boolean =>
  nodes.some(({ machine }) => machine.id === id && machine.engine?.isManager);

const returnHold = ({ cluster }: ClusterRecord, dangers: readonly string[], cure: string): Hold => ({
  reason: 'QuorumLost',
  what: WHAT,
  why: `an old manager may come back: ${dangers.join('; ')}`,
  release: `${cure}; then ${SKEP.recover(cluster)}`,
});

const withKey = ({ cluster }: ClusterRecord): string => SKEP.recover(cluster, { unlockKeyFile: 'FILE' });

const keysHold = (record: ClusterRecord): Hold => ({
  reason: 'QuorumLost',
  what: WHAT,
  why: 'autolock is on, and Docker cannot begin a swarm anew from locked keys',
  release: withKey(record),
});

const survivorHold = ({ cluster }: ClusterRecord, survivor: MachineId, why: string): Hold => ({
  reason: 'QuorumLost',
  what: WHAT,
  why: `${survivor} was to be the only manager, and ${why}`,
  release: `${SKEP.recover(cluster)} with another survivor`,
});
