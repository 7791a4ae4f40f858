import { isExpired, nodesOf } from '../../controller/plan/nodes.ts';
import { oldManagers, splitBrainRisks } from '../../controller/plan/recovery/old-managers.ts';
import { unreachableManagerAdvice } from '../../controller/plan/recovery/unreachable-swarm.ts';
import { REMEDIATION_COMMANDS } from '../../model/commands.ts';
import { lostManagersIn } from '../../model/hosts/lost.ts';
import { describeUnreachableServers, outageEvidenceOf } from '../../model/hosts/unreachable-cause.ts';
import type { MachineId } from '../../model/ids.ts';
import type { Machine } from '../../model/observed.ts';
import { usesExistingMachines } from '../../model/provider-traits.ts';
import type { ClusterView } from '../intents/with-cluster.ts';

export interface RecoveryRefusal {
  readonly refusal: string;
  /** Unreachable servers that can be passed to `--lost` to override the refusal. Undefined if that would not help. */
  readonly ifLost?: readonly MachineId[];
}

interface Choice {
  /** The surviving manager, if any. */
  readonly except?: MachineId;
  /** Servers that the operator declared permanently lost. */
  readonly gone: readonly string[];
  /** A machine to remove regardless of its state, because the restored manager needs its address. */
  readonly inTheWay?: MachineId;
}

/** A server that the operator declared lost although its address responds. */
export interface DoubtfulLoss {
  readonly machine: MachineId;
  /** What skep found at the address, for display. */
  readonly why: string;
}

type OtherManagersPlan =
  | {
      readonly removes: readonly MachineId[];
      readonly steps: readonly string[];
      readonly doubts: readonly DoubtfulLoss[];
    }
  | RecoveryRefusal;

/** Plans what happens to the other managers once the swarm is recovered. */
export function planOtherManagers(seen: ClusterView, { except, gone, inTheWay }: Choice): OtherManagersPlan {
  const { record, infrastructure } = seen;
  const olds = oldManagers(nodesOf(infrastructure, null), except ?? null);
  const wrong = validateLostServers(
    seen,
    olds.map(({ machine }) => machine),
    gone,
  );
  if (wrong !== null) return { refusal: wrong };
  const removes = olds.flatMap(({ machine: { id, state } }) =>
    state === 'stopped' || id === inTheWay || gone.includes(id) ? [id] : [],
  );
  const dangers = splitBrainRisks(olds, removes, usesExistingMachines(record.spec.spec.provider));
  if (dangers.length > 0)
    return splitBrainRefusal(
      seen,
      dangers,
      olds.map(({ machine }) => machine),
      except !== undefined,
    );
  const steps = olds.flatMap(({ machine }) => {
    const { id } = machine;
    if (gone.includes(id))
      return [
        `${id} is declared lost: if it ever returns, skep removes it from its old swarm, and it rejoins as a new node`,
      ];
    if (removes.includes(id))
      return [
        `once the swarm is reachable, skep deletes ${id} with its disk and all data on it, so that ${id} cannot return`,
      ];
    if (isExpired(machine))
      return [`${id} rejoins as a new node, because its certificate expired; its volumes are retained`];
    if (!machine.engine?.isManager) return [];
    // Its engine then restarts its swarm node, without the unlock key that it had.
    const first = record.security?.autolock
      ? `within a minute it asks for its unlock key (${REMEDIATION_COMMANDS.unlock(id, record.spec.spec.provider)}), and then`
      : 'within a minute';
    return [`${id} joins the recovered swarm: ${first} it becomes a manager again`];
  });
  const back = returnedServers(seen, gone).filter((id) => id !== except);
  const left = back.map((id) => `${id} leaves its old swarm. To continue with that swarm instead: --survivor ${id}`);
  const doubts = olds.flatMap(({ machine }) =>
    gone.includes(machine.id) && outageEvidenceOf(machine) === 'another'
      ? [{ machine: machine.id, why: describeUnreachableServers([machine], record.cluster).why }]
      : [],
  );
  return { removes: [...removes, ...lostBefore(seen, gone)], steps: [...steps, ...left], doubts };
}

/** Servers that were declared lost and have returned with their old swarm state. */
export const returnedServers = (
  { infrastructure: { returned = [] } }: ClusterView,
  gone: readonly string[],
): readonly MachineId[] => returned.flatMap(({ id, as }) => (as === 'free' || gone.includes(id) ? [] : [id]));

/** Servers that an earlier, failed attempt of the same command declared lost. */
const lostBefore = ({ record }: ClusterView, gone: readonly string[]): readonly MachineId[] =>
  lostManagersIn(record).flatMap(({ machine }) => (gone.includes(machine) ? [machine] : []));

/** Why these servers cannot be declared lost. Null if each is a manager that may really be off. */
function validateLostServers(
  { record }: ClusterView,
  olds: readonly Machine[],
  gone: readonly string[],
): string | null {
  if (gone.length > 0 && !usesExistingMachines(record.spec.spec.provider))
    return '--lost applies only to your own servers. For this cluster, remove the machine of a manager that stays unreachable, and run this again.';
  const before = lostManagersIn(record).map(({ machine }) => machine);
  for (const name of gone) {
    const old = olds.find(({ id }) => id === name);
    if (old?.engine) return `${name} is reachable, so it is not lost: run this again without declaring it lost.`;
    if (old && outageEvidenceOf(old) === 'nothing') {
      const { why, cure } = describeUnreachableServers([old], record.cluster);
      return `there is no evidence that ${name} is permanently down: ${why}. First ${cure}. To declare the server lost anyway, power it off and run this again.`;
    }
    if (old === undefined && !before.some((id) => id === name))
      return `${name} is not one of the other managers of ${record.cluster} (other managers: ${olds.map(({ id }) => id).join(', ') || 'none'}).`;
  }
  return null;
}

function splitBrainRefusal(
  { record }: ClusterView,
  dangers: readonly string[],
  olds: readonly Machine[],
  isSaved: boolean,
): RecoveryRefusal {
  const why = `an old manager may come back (${dangers.join('; ')}), and its old swarm would then run alongside the recovered one (split brain)`;
  if (!usesExistingMachines(record.spec.spec.provider))
    return {
      refusal: `${why}. Run this again when the old managers are reachable: ${unreachableManagerAdvice(isSaved)}.`,
    };
  const silent = olds.filter(({ engine }) => engine === null);
  const refusal = `${why}. What to do: ${describeUnreachableServers(silent, record.cluster).cure}. Run this again when the old managers are reachable.`;
  const mayBeLost = silent.every((machine) => outageEvidenceOf(machine) === 'off');
  return { refusal, ...(mayBeLost && { ifLost: silent.map(({ id }) => id) }) };
}
