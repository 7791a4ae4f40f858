import { freshNames } from '../../controller/plan/pools/machines.ts';
import { ON_SERVER, SKEP } from '../../model/commands.ts';
import { MANAGERS, type MachineId } from '../../model/ids.ts';
import { describeProblem } from '../../model/problem.ts';
import { traitsOf, usesExistingMachines } from '../../model/provider-traits.ts';
import type { Recovery } from '../../model/recovery.ts';
import { type EncryptedBackup, openEncryptedBackup } from '../backup/encrypted-backup.ts';
import { validateSwarmArchive } from '../backup/swarm-archive.ts';
import { say } from '../command.ts';
import type { CliContext } from '../context.ts';
import { Refusal } from '../exit.ts';
import { submitIntent } from '../intents/submit-intent.ts';
import type { ClusterSession, ClusterView } from '../intents/with-cluster.ts';
import { followIntent } from './follow.ts';
import type { Restored } from './propose.ts';
import { unlock } from './unlock.ts';

/**
 * How long a confirmed recovery stays valid. Every tested recovery took seconds, and the confirmation applies only to
 * the swarm's current state.
 */
const CONFIRMATION_TTL_MS = 15 * 60_000;

/**
 * A swarm that responded to the controller may not respond to the next observation, because a leader election takes
 * seconds.
 */
const VERIFY_TIMEOUT_MS = 30_000;

/**
 * Submits the recovery to the controller and waits until the swarm responds or, when starting over, until the record no
 * longer refers to the old swarm.
 */
export async function recover(opened: ClusterSession, recovery: Recovery, context: CliContext): Promise<void> {
  const until = context.clock.now() + CONFIRMATION_TTL_MS;
  const id = await submitIntent(opened.name, { kind: 'recover', reason: null, until, recovery }, opened.paths, context);
  await followIntent(opened, { id, until }, (_, isOver) => (isOver ? true : null), context);
  const soon = context.clock.now() + VERIFY_TIMEOUT_MS;
  await followIntent(opened, { id, until: soon }, (seen) => isRecovered(recovery, seen), context);
}

/** Null if the observation does not show the recovery yet. */
function isRecovered({ how, swarmId }: Recovery, { record, swarm }: ClusterView): true | null {
  // The old swarm may have come back before a new one was created.
  if (how === 'start-over' && record.swarmId !== swarmId) return true;
  return swarm.ok && swarm.value !== null ? true : null;
}

/**
 * Restores a backup onto a machine that the controller has created and stopped, then recovers the swarm from that
 * machine.
 */
export async function restore(
  opened: ClusterSession,
  recovery: Extract<Recovery, { how: 'restore' }>,
  { backup, unlockKey }: { readonly backup: EncryptedBackup; readonly unlockKey: string | null },
  context: CliContext,
): Promise<void> {
  const until = context.clock.now() + CONFIRMATION_TTL_MS;
  const { machine, restored, removes } = recovery;
  const ask = { kind: 'recover', reason: null, until, recovery } as const;
  const id = await submitIntent(opened.name, ask, opened.paths, context);
  await followIntent(
    opened,
    { id, until },
    ({ infrastructure }, isOver) => {
      if (isOver) throw new Refusal(`${opened.name} was not recovered. To see why: ${SKEP.explain(opened.name)}`);
      const found = infrastructure.machines.find((m) => m.id === machine);
      return found?.state === 'stopped' && !found.neverStarted ? true : null;
    },
    context,
  );
  say(context, `${machine}: restoring the backup.`);
  const { provider, ref } = opened;
  const written = await provider.infrastructure.writeSwarmState(ref, machine, backup.state(), context.signal);
  if (!written.ok) throw new Refusal(`${machine}: ${describeProblem(written.problem)}`);
  const lock = unlockKey === null ? {} : await unlock(opened, machine, unlockKey, context);
  const goOn = { how: 'survivor', survivor: machine, isUnlocked: true, swarmId: restored, removes } as const;
  await recover(opened, { ...goOn, ...lock }, context);
}

/** Opens and validates a backup, rejecting one from another cluster, and chooses the machine to restore it onto. */
export async function openBackup(
  { name, seen }: ClusterSession,
  path: string,
  key: Buffer,
): Promise<{ readonly sealed: EncryptedBackup; readonly restored: Restored }> {
  const sealed = await openEncryptedBackup(path, key);
  const { cluster, swarmId, address, machine, madeAt } = sealed.about;
  if (cluster !== name) throw new Refusal(`${path} is a backup of ${cluster}.`);
  const flaw = await validateSwarmArchive(sealed.state());
  if (flaw !== null)
    throw new Refusal(`${path}: no swarm can be restored from this backup (${flaw}). Use an older backup.`);
  const what = `the backup of ${machine} from ${madeAt}`;
  const restored = { swarmId, address, machine: restoreTargetOf(seen, machine), what };
  return { sealed, restored };
}

/**
 * The machine to restore the backup onto: a new one or, if the provider cannot create machines, the backup's source
 * machine or another free one.
 */
function restoreTargetOf({ record, infrastructure }: ClusterView, read: MachineId): MachineId {
  const { machines, benched = [], refused = [] } = infrastructure;
  if (!usesExistingMachines(record.spec.spec.provider)) {
    const taken = new Set<string>(machines.map((m) => m.id));
    const [fresh] = freshNames({ cluster: record.cluster, pool: MANAGERS, salt: record.revision + 1 }, taken, 1);
    return fresh as MachineId;
  }
  const isBusy = (id: MachineId): boolean =>
    benched.includes(id) ||
    refused.some((each) => each.id === id) ||
    machines.some((m) => m.id === id && m.engine?.swarm !== 'inactive' && m.state !== 'stopped');
  const free = traitsOf(record.spec)
    .listed(record.spec, MANAGERS)
    .flatMap(({ id }) => (isBusy(id) ? [] : [id]));
  const taker = free.find((id) => id === read) ?? free[0];
  if (taker !== undefined) return taker;
  // Only these belong to the lost swarm. Any other server may be in a working swarm.
  const old = machines.flatMap(({ id, pool, engine }) => (pool === MANAGERS && engine !== null ? [id] : []));
  const orLeave = old.length === 0 ? '' : `, or run on ${old[0]}: ${ON_SERVER.forceLeaveSwarm()}`;
  throw new Refusal(
    `no server with pool: managers is available for the restore. One must be reachable and in no swarm: install Docker on one${orLeave}`,
  );
}
