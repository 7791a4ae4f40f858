import { SKEP } from '../../../model/commands.ts';
import type { DesiredPool } from '../../../model/desired.ts';
import type { Hold } from '../../../model/hold.ts';
import { usesExistingMachines } from '../../../model/provider-traits.ts';
import type { Step } from '../../../model/step.ts';
import type { Node } from '../nodes.ts';
import type { Situation } from '../situation.ts';

/**
 * Holds for pools that lack machines while the spec lists no free host, each with the reasons why its listed hosts
 * cannot be used.
 * @param counted nodes that count toward their pool's size
 * @param growing the steps that add machines in this batch
 */
export function hostsNeeded(at: Situation, counted: readonly Node[], growing: readonly Step[]): readonly Hold[] {
  if (!usesExistingMachines(at.desired.spec.spec.provider)) return [];
  const grown = new Set(growing.flatMap((step) => (step.kind === 'grow-pool' ? step.pool : [])));
  return at.desired.pools.flatMap((pool): readonly Hold[] => {
    const there = counted.filter(({ machine }) => machine.pool === pool.name).length;
    return there >= pool.count || grown.has(pool.name) || isHostBecomingFree(pool, at, counted)
      ? []
      : [hostNeededHold(pool, there, at)];
  });
}

/** Whether a host listed for this pool is still leaving its previous role and will soon be available. */
function isHostBecomingFree(
  pool: DesiredPool,
  { infrastructure, swarm }: Situation,
  counted: readonly Node[],
): boolean {
  const members = (swarm?.members ?? []).map(({ hostname }) => hostname);
  const here = new Set<string>([...infrastructure.machines.map(({ id }) => id), ...members]);
  return pool.listed.some(({ id }) => here.has(id) && counted.every(({ machine }) => machine.id !== id));
}

function hostNeededHold(pool: DesiredPool, there: number, { desired, infrastructure }: Situation): Hold {
  const { benched = [], refused = [] } = infrastructure;
  const lines = new Set(pool.listed.map(({ id }) => id));
  const aside = benched.filter((id) => lines.has(id));
  const barred = refused.filter(({ id }) => lines.has(id));
  const reasons = [...new Set(barred.map((each) => each.why))];
  const namesFor = (why: string): string => barred.flatMap((each) => (each.why === why ? [each.id] : [])).join(', ');
  const why = [
    `${pool.count} declared, ${there} present`,
    ...reasons.map((each) => `${namesFor(each)}: ${each}`),
    ...(aside.length > 0 ? [`${aside.join(', ')}: previously taken out of service as unhealthy`] : []),
  ];
  const release = [
    ...(barred.length > 0 ? ['fix the problem'] : []),
    ...(aside.length > 0 ? [`${SKEP.retry(desired.cluster)} makes the host eligible again`] : []),
    `add an entry with pool: ${pool.name} to spec.hosts.machines`,
  ];
  const what = `add a host to ${pool.name}`;
  return {
    reason: 'HostNeeded',
    what,
    why: why.join('; '),
    release: release.join('; or '),
    ...(aside.length > 0 && { ask: 'retry' }),
  };
}
