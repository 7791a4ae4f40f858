import { REMEDIATION_COMMANDS } from '../../../model/commands.ts';
import { lostManagersIn } from '../../../model/hosts/lost.ts';
import { describeUnreachableServers, outageEvidenceOf } from '../../../model/hosts/unreachable-cause.ts';
import type { MachineId } from '../../../model/ids.ts';
import type { ClusterView, Machine } from '../../../model/observed.ts';
import { usesExistingMachines } from '../../../model/provider-traits.ts';
import { isExpired, nodesOf } from '../nodes.ts';
import { oldManagers, splitBrainRisks } from './old-managers.ts';
import { canOnlyBeTerminated, unreachableManagerAdvice } from './unreachable-swarm.ts';

export interface RecoveryRefusal {
  readonly refusal: string;
  /** Unreachable servers that can be passed to `--lost` to override the refusal. Undefined if that would not help. */
  readonly ifLost?: readonly MachineId[];
}

interface OtherManagersOptions {
  /** The surviving manager, if any. */
  readonly except?: MachineId;
  /** Servers that the operator declared permanently lost. */
  readonly declaredLost: readonly string[];
  /** A machine to remove regardless of its state, because the restored manager needs its address. */
  readonly addressHolder?: MachineId;
}

/** A server that the operator declared lost although its address responds. */
export interface DoubtfulLoss {
  readonly machine: MachineId;
  /** What skep found at the address, for display. */
  readonly reason: string;
}

type OtherManagersPlan =
  | {
      readonly removes: readonly MachineId[];
      readonly steps: readonly string[];
      readonly doubtfulLosses: readonly DoubtfulLoss[];
    }
  | RecoveryRefusal;

/**
 * Decides what a proposed recovery does with the managers other than the survivor. Returns those to remove (`removes`),
 * and a description for the operator to confirm (`steps`). Refuses if a server cannot be declared lost, or if an old
 * manager could return and cause a split brain.
 */
export function planOtherManagers(
  view: ClusterView,
  { except, declaredLost, addressHolder }: OtherManagersOptions,
): OtherManagersPlan {
  const { record, infrastructure } = view;
  const formerManagers = oldManagers(nodesOf(infrastructure, null), except ?? null);
  const error = validateLostServers(
    view,
    formerManagers.map(({ machine }) => machine),
    declaredLost,
  );
  if (error !== null) return { refusal: error };
  const removes = formerManagers.flatMap(({ machine }) => {
    const { id, state } = machine;
    const isDown = state === 'stopped' || canOnlyBeTerminated(machine, record.spec);
    return isDown || id === addressHolder || declaredLost.includes(id) ? [id] : [];
  });
  const risks = splitBrainRisks(formerManagers, removes, usesExistingMachines(record.spec.spec.provider));
  if (risks.length > 0)
    return splitBrainRefusal(
      view,
      risks,
      formerManagers.map(({ machine }) => machine),
      except !== undefined,
    );
  const steps = formerManagers.flatMap(({ machine }) => {
    const { id } = machine;
    if (declaredLost.includes(id))
      return [
        `${id} is declared lost: if it ever returns, skep removes it from its old swarm, and it rejoins as a new node`,
      ];
    const disk =
      machine.instance?.protection?.state === 'on' ? 'and keeps its disk' : 'with its disk and all data on it';
    if (canOnlyBeTerminated(machine, record.spec))
      return [
        `before anything else, skep terminates ${id} ${disk}, because AWS reports it as stopped, unhealthy or terminating. If the instance is only stopped, start it instead`,
      ];
    if (removes.includes(id))
      return [
        `once the swarm is reachable, skep deletes ${id} with its disk and all data on it, so that ${id} cannot return`,
      ];
    if (isExpired(machine))
      return [`${id} rejoins as a new node, because its certificate expired; its volumes are retained`];
    if (!machine.engine?.isManager) return [];
    // Its engine then restarts its swarm node, without the unlock key that it had.
    const timing = record.security?.autolock
      ? `within a minute it asks for its unlock key (${REMEDIATION_COMMANDS.unlock(id, record.spec.spec.provider)}), and then`
      : 'within a minute';
    return [`${id} joins the recovered swarm: ${timing} it becomes a manager again`];
  });
  const returned = returnedServers(view, declaredLost).filter((id) => id !== except);
  const leaveSteps = returned.map(
    (id) => `${id} leaves its old swarm. To continue with that swarm instead: --survivor ${id}`,
  );
  const doubtfulLosses = formerManagers.flatMap(({ machine }) =>
    declaredLost.includes(machine.id) && outageEvidenceOf(machine) === 'another'
      ? [{ machine: machine.id, reason: describeUnreachableServers([machine], record.cluster).why }]
      : [],
  );
  return {
    removes: [...removes, ...previouslyDeclaredLost(view, declaredLost)],
    steps: [...steps, ...leaveSteps],
    doubtfulLosses,
  };
}

/**
 * The servers that an earlier recovery declared lost and that have returned with their old swarm state. Excludes those
 * in `declaredLost`, which the current command declares lost again.
 */
export const returnedServers = (
  { infrastructure: { returned = [] } }: ClusterView,
  declaredLost: readonly string[],
): readonly MachineId[] => returned.flatMap(({ id, as }) => (as === 'free' || declaredLost.includes(id) ? [] : [id]));

/** Servers that an earlier, failed attempt of the same command declared lost. */
const previouslyDeclaredLost = ({ record }: ClusterView, declaredLost: readonly string[]): readonly MachineId[] =>
  lostManagersIn(record).flatMap(({ machine }) => (declaredLost.includes(machine) ? [machine] : []));

/**
 * Why these servers cannot be declared lost. Null if each is a manager that may really be off, or was already declared
 * lost. Only user-provided servers qualify.
 */
function validateLostServers(
  { record }: ClusterView,
  formerManagers: readonly Machine[],
  declaredLost: readonly string[],
): string | null {
  if (declaredLost.length > 0 && !usesExistingMachines(record.spec.spec.provider))
    return '--lost applies only to your own servers. For this cluster, remove the machine of a manager that stays unreachable, and run this again.';
  const previouslyLost = lostManagersIn(record).map(({ machine }) => machine);
  for (const name of declaredLost) {
    const manager = formerManagers.find(({ id }) => id === name);
    if (manager?.engine) return `${name} is reachable, so it is not lost: run this again without declaring it lost.`;
    if (manager && outageEvidenceOf(manager) === 'nothing') {
      const { why, cure } = describeUnreachableServers([manager], record.cluster);
      return `there is no evidence that ${name} is permanently down: ${why}. First ${cure}. To declare the server lost anyway, power it off and run this again.`;
    }
    if (manager === undefined && !previouslyLost.some((id) => id === name))
      return `${name} is not one of the other managers of ${record.cluster} (other managers: ${formerManagers.map(({ id }) => id).join(', ') || 'none'}).`;
  }
  return null;
}

/**
 * Refuses a recovery because old managers may return. Offers `--lost` only for user-provided servers that all appear to
 * be off.
 */
function splitBrainRefusal(
  { record }: ClusterView,
  risks: readonly string[],
  formerManagers: readonly Machine[],
  hasSurvivor: boolean,
): RecoveryRefusal {
  const reason = `an old manager may come back (${risks.join('; ')}), and its old swarm would then run alongside the recovered one (split brain)`;
  if (!usesExistingMachines(record.spec.spec.provider))
    return {
      refusal: `${reason}. Run this again when the old managers are reachable: ${unreachableManagerAdvice(hasSurvivor)}.`,
    };
  const unreachable = formerManagers.filter(({ engine }) => engine === null);
  const refusal = `${reason}. What to do: ${describeUnreachableServers(unreachable, record.cluster).cure}. Run this again when the old managers are reachable.`;
  const mayBeLost = unreachable.every((machine) => outageEvidenceOf(machine) === 'off');
  return { refusal, ...(mayBeLost && { ifLost: unreachable.map(({ id }) => id) }) };
}
