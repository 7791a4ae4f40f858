import { SKEP } from '../../../model/commands.ts';
import type { DesiredPool } from '../../../model/desired.ts';
import { clearedBy, commandStep, prefixed, safestFirst } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import { usesExistingMachines } from '../../../model/provider-traits.ts';
import type { Step } from '../../../model/step.ts';
import type { Node } from '../nodes.ts';
import type { Situation } from '../situation.ts';

/**
 * Holds for pools that lack machines while the spec lists no free host, each with the reasons why its listed hosts
 * cannot be used. Empty if the provider can create machines.
 * @param countedNodes nodes that count toward their pool's size
 * @param growSteps the steps that add machines in this batch
 */
export function hostsNeeded(
  situation: Situation,
  countedNodes: readonly Node[],
  growSteps: readonly Step[],
): readonly Hold[] {
  if (!usesExistingMachines(situation.desired.spec.spec.provider)) return [];
  const growingPools = new Set(growSteps.flatMap((step) => (step.kind === 'grow-pool' ? step.pool : [])));
  return situation.desired.pools.flatMap((pool): readonly Hold[] => {
    const presentCount = countedNodes.filter(({ machine }) => machine.pool === pool.name).length;
    return presentCount >= pool.count ||
      growingPools.has(pool.name) ||
      isHostBecomingFree(pool, situation, countedNodes)
      ? []
      : [hostNeededHold(pool, presentCount, situation)];
  });
}

/** Whether a host listed for this pool is still leaving its previous role and will soon be available. */
function isHostBecomingFree(
  pool: DesiredPool,
  { infrastructure, swarm }: Situation,
  countedNodes: readonly Node[],
): boolean {
  const members = (swarm?.members ?? []).map(({ hostname }) => hostname);
  const presentHosts = new Set<string>([...infrastructure.machines.map(({ id }) => id), ...members]);
  return pool.listed.some(({ id }) => presentHosts.has(id) && countedNodes.every(({ machine }) => machine.id !== id));
}

/** The hold for a pool that lacks a host. It names the listed hosts that were rejected or taken out of service. */
function hostNeededHold(pool: DesiredPool, presentCount: number, { desired, infrastructure }: Situation): Hold {
  const { benched = [], refused = [] } = infrastructure;
  const listedIds = new Set(pool.listed.map(({ id }) => id));
  const quarantinedHosts = benched.filter((id) => listedIds.has(id));
  const rejectedHosts = refused
    .filter(({ id }) => listedIds.has(id))
    .map(({ id, why, diagnosis }) => ({ id, why: diagnosis?.cause ?? why, steps: diagnosis?.nextSteps ?? [] }));
  const ofHosts = new Map(rejectedHosts.flatMap(({ steps }) => steps.map((step) => [step.text, step] as const)));
  const reasons = [...new Set(rejectedHosts.map((host) => host.why))];
  const namesFor = (reason: string): string =>
    rejectedHosts.flatMap((host) => (host.why === reason ? [host.id] : [])).join(', ');
  const details = [
    `${pool.count} declared, ${presentCount} present`,
    ...reasons.map((reason) => `${namesFor(reason)}: ${reason}`),
    ...(quarantinedHosts.length > 0
      ? [`${quarantinedHosts.join(', ')}: previously taken out of service as unhealthy`]
      : []),
  ];
  const remediations = safestFirst(
    ...ofHosts.values(),
    rejectedHosts.some(({ steps }) => steps.every(({ losesData }) => losesData)) && 'fix the problem',
    quarantinedHosts.length > 0 &&
      commandStep('', SKEP.retry(desired.cluster, 'nodes'), ' makes the host eligible again'),
    `add an entry with pool: ${pool.name} to spec.hosts.machines`,
  );
  const action = `add a host to ${pool.name}`;
  return {
    reason: 'HostNeeded',
    what: action,
    why: details.join('; '),
    ...clearedBy(...remediations.flatMap((step, i) => prefixed(i > 0 ? 'or ' : '', [step]))),
    ...(quarantinedHosts.length > 0 && { ask: 'retry' }),
  };
}
