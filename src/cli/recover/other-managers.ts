import { isExpired, nodesOf } from '../../controller/plan/nodes.ts';
import { mayComeBack, oldManagers } from '../../controller/plan/recovery/old-managers.ts';
import { patience } from '../../controller/plan/recovery/silent-swarm.ts';
import { CURES } from '../../model/commands.ts';
import { lostIn } from '../../model/hosts/lost.ts';
import { proofOf, tellSilent } from '../../model/hosts/silence.ts';
import type { MachineId } from '../../model/ids.ts';
import type { Machine } from '../../model/observed.ts';
import { areTheirs } from '../../model/provider-traits.ts';
import type { ClusterView } from '../intents/with-cluster.ts';

export interface Refused {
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
export interface Doubt {
  readonly machine: MachineId;
  /** What skep found at the address, for display. */
  readonly why: string;
}

type Others =
  | {
      readonly removes: readonly MachineId[];
      readonly steps: readonly string[];
      readonly doubts: readonly Doubt[];
    }
  | Refused;

/** Plans what happens to the other managers once the swarm is recovered. */
export function otherManagers(seen: ClusterView, { except, gone, inTheWay }: Choice): Others {
  const { record, infrastructure } = seen;
  const olds = oldManagers(nodesOf(infrastructure, null), except ?? null);
  const wrong = wronglyLost(
    seen,
    olds.map(({ machine }) => machine),
    gone,
  );
  if (wrong !== null) return { refusal: wrong };
  const removes = olds.flatMap(({ machine: { id, state } }) =>
    state === 'stopped' || id === inTheWay || gone.includes(id) ? [id] : [],
  );
  const dangers = mayComeBack(olds, removes, areTheirs(record.spec.spec.provider));
  if (dangers.length > 0)
    return mayReturn(
      seen,
      dangers,
      olds.map(({ machine }) => machine),
      except !== undefined,
    );
  const steps = olds.flatMap(({ machine }) => {
    const { id } = machine;
    if (gone.includes(id))
      return [
        `${id} counts as lost: if it ever comes back, skep makes it leave the swarm that it knew, and it joins again as a new node`,
      ];
    if (removes.includes(id))
      return [
        `when the swarm answers, skep removes ${id} with its disk and all data on it, so that ${id} cannot come back`,
      ];
    if (isExpired(machine))
      return [`${id} joins again as a new node, because its certificate expired; its volumes stay`];
    if (!machine.engine?.isManager) return [];
    // Its engine then restarts its swarm node, without the unlock key that it had.
    const first = record.security?.autolock
      ? `within a minute it asks for its unlock key (${CURES.unlock(id, record.spec.spec.provider)}), and then`
      : 'within a minute';
    return [`${id} joins the recovered swarm: ${first} it is a manager again`];
  });
  const back = backIn(seen, gone).filter((id) => id !== except);
  const left = back.map(
    (id) => `${id} leaves the swarm as it knew it. To go on with that one instead: --survivor ${id}`,
  );
  const doubts = olds.flatMap(({ machine }) =>
    gone.includes(machine.id) && proofOf(machine) === 'another'
      ? [{ machine: machine.id, why: tellSilent([machine], record.cluster).why }]
      : [],
  );
  return { removes: [...removes, ...lostBefore(seen, gone)], steps: [...steps, ...left], doubts };
}

/** Servers that were declared lost and have returned with their old swarm state. */
export const backIn = (
  { infrastructure: { returned = [] } }: ClusterView,
  gone: readonly string[],
): readonly MachineId[] => returned.flatMap(({ id, as }) => (as === 'free' || gone.includes(id) ? [] : [id]));

/** Servers that an earlier, failed attempt of the same command declared lost. */
const lostBefore = ({ record }: ClusterView, gone: readonly string[]): readonly MachineId[] =>
  lostIn(record).flatMap(({ machine }) => (gone.includes(machine) ? [machine] : []));

/** Why these servers cannot be declared lost. Null if each is a manager that may really be off. */
function wronglyLost({ record }: ClusterView, olds: readonly Machine[], gone: readonly string[]): string | null {
  if (gone.length > 0 && !areTheirs(record.spec.spec.provider))
    return '--lost is only for servers of your own. For this cluster, remove the machine of a manager that stays silent, and run this again.';
  const before = lostIn(record).map(({ machine }) => machine);
  for (const name of gone) {
    const old = olds.find(({ id }) => id === name);
    if (old?.engine) return `${name} answers, so it is not lost: run this without it.`;
    if (old && proofOf(old) === 'nothing') {
      const { why, cure } = tellSilent([old], record.cluster);
      return `nothing shows that ${name} is off for good: ${why}. First ${cure}. If it is to be given up all the same, switch it off, and run this again.`;
    }
    if (old === undefined && !before.some((id) => id === name))
      return `${name} is not another manager of ${record.cluster} (these are: ${olds.map(({ id }) => id).join(', ') || 'none'}).`;
  }
  return null;
}

function mayReturn(
  { record }: ClusterView,
  dangers: readonly string[],
  olds: readonly Machine[],
  isSaved: boolean,
): Refused {
  const why = `an old manager may come back (${dangers.join('; ')}), and its old swarm would then run beside the recovered one`;
  if (!areTheirs(record.spec.spec.provider))
    return { refusal: `${why}. Run this again when the old managers answer: ${patience(isSaved)}.` };
  const silent = olds.filter(({ engine }) => engine === null);
  const refusal = `${why}. What to do: ${tellSilent(silent, record.cluster).cure}. Run this again when they answer.`;
  const mayBeLost = silent.every((machine) => proofOf(machine) === 'off');
  return { refusal, ...(mayBeLost && { ifLost: silent.map(({ id }) => id) }) };
}
