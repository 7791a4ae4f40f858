import { ok } from '../../../../src/base/result.ts';
import { AWS_CLI } from '../../../../src/model/commands.ts';
import { expand } from '../../../../src/model/desired.ts';
import type { MachineId } from '../../../../src/model/ids.ts';
import type { Machine } from '../../../../src/model/observed.ts';
import { refused } from '../../../../src/model/problem.ts';
import { poolLimitsOf } from '../../../../src/providers/aws/autoscaling/capacity.ts';
import { listGroups } from '../../../../src/providers/aws/autoscaling/groups.ts';
import { growGroup } from '../../../../src/providers/aws/autoscaling/resize.ts';
import type { Stack } from '../../../../src/providers/aws/cloudformation/stacks.ts';
import { poolOf, poolStack } from '../../../../src/providers/aws/names.ts';
import { emptyGroup, type RemovalOptions, removeInstance } from '../../../../src/providers/aws/removal.ts';
import { correctGroup, groupDifferences, type PoolGroup } from '../../../../src/providers/aws/stacks/pool-groups.ts';
import type { Infrastructure } from '../../../../src/providers/infrastructure.ts';
import type { ClusterRef } from '../../../../src/providers/refs.ts';
import { createFaultInjector } from '../../../../src/providers/simulated/faults.ts';
import { guardInfrastructure } from '../../../../src/providers/simulated/guard-ports.ts';
import { createInfrastructure } from '../../../../src/providers/simulated/infrastructure.ts';
import { createSimulatedProvider } from '../../../../src/providers/simulated/provider.ts';
import type { ProviderFactory } from '../../../../src/simulation/simulation.ts';
import { type Groups, MAX_SIZE, SUBNET } from './groups.ts';

const STACK = { parameters: { MaxSize: String(MAX_SIZE), Subnets: SUBNET }, outputs: {} } as unknown as Stack;
const contextOf = ({ spec }: ClusterRef) => ({ stack: STACK, spec, hasAgent: true });
const poolsOf = ({ spec }: ClusterRef) => expand(spec, { path: '', line: 1, commit: null }).pools;

/**
 * The code of `provider: aws` that reads, corrects, grows and shrinks Auto Scaling groups, as it ships. CloudFormation,
 * the agents and the table are left out: the swarm and the record are the simulated provider's.
 */
export function awsProviderOver(groups: Groups): ProviderFactory {
  return (dependencies) => {
    const simulated = createSimulatedProvider(dependencies);
    const others = createInfrastructure(dependencies);
    const autoscaling = groups.clientOver(dependencies.worlds);
    const poller = { last: async () => ok({ report: null, isBehind: false, isUnresponsive: false }) };
    const removal = { autoscaling, poller } as unknown as RemovalOptions;

    async function poolGroupsOf({ cluster }: ClusterRef, signal: AbortSignal): Promise<readonly PoolGroup[]> {
      const names = groups.of(cluster).map(({ name }) => name);
      const listed = [...(await listGroups(autoscaling, names, signal)).values()];
      return listed.map((group) => ({ pool: poolOf(cluster, group.name) ?? '', group, bound: null, lostTargets: [] }));
    }
    const outdatedPools = (ref: ClusterRef) =>
      poolsOf(ref).filter(({ name, machineHash }) => {
        const group = groups.of(ref.cluster).find((each) => each.name === poolStack(ref.cluster, name));
        return group?.launches[0]?.key !== machineHash;
      });

    const infrastructure: Omit<Infrastructure, 'hints'> = {
      ...others,
      async observe(ref, signal) {
        const poolGroups = await poolGroupsOf(ref, signal);
        const view = await others.observe(ref, signal);
        if (!view.ok) return view;
        const machines = view.value.machines.flatMap((machine): readonly Machine[] =>
          poolGroups.flatMap(({ group }) => {
            const instance = group.instances.find(({ id }) => id === machine.id);
            if (!instance?.isStandby) return instance ? [machine] : [];
            return [{ ...machine, standby: { release: AWS_CLI.exitStandby(group.name, machine.id) } }];
          }),
        );
        const { shared } = view.value;
        const differences = [
          ...shared.differences,
          ...outdatedPools(ref).map(({ name }) => `the stack of ${name} differs from the spec`),
          ...poolGroups.flatMap((poolGroup) => groupDifferences(poolGroup, contextOf(ref), true)),
        ];
        const state = shared.state === 'ready' && differences.length > 0 ? 'partial' : shared.state;
        return ok({ ...view.value, machines, shared: { ...shared, state, differences } });
      },
      async ensure(ref, request, signal) {
        const ensured = await others.ensure(ref, request, signal);
        if (!ensured.ok) return ensured;
        for (const { name, machineHash } of outdatedPools(ref)) groups.declare(ref.cluster, name, machineHash);
        for (const poolGroup of await poolGroupsOf(ref, signal)) {
          const corrected = await correctGroup(autoscaling, poolGroup, contextOf(ref), signal);
          if (!corrected.ok) return corrected;
        }
        return ensured;
      },
      async resize(ref, { pool, count }, signal) {
        const { group } = (await poolGroupsOf(ref, signal)).find((each) => each.pool === pool) ?? {};
        if (!group) return refused(`pool ${pool} has no Auto Scaling group yet`);
        return growGroup(autoscaling, group, { machines: count, limits: poolLimitsOf(ref.spec, pool) }, signal);
      },
      async removeMachine(ref, machine: MachineId, signal) {
        const listed = (await poolGroupsOf(ref, signal)).map(({ group }) => group);
        return removeInstance(removal, listed, { ref, machine }, signal);
      },
      async destroy(ref, signal) {
        for (const { group } of await poolGroupsOf(ref, signal)) {
          const isEmpty = await emptyGroup(removal, ref, group, signal);
          if (!isEmpty.ok) return isEmpty;
        }
        const destroyed = await others.destroy(ref, signal);
        if (destroyed.ok) for (const { name } of groups.of(ref.cluster)) groups.remove(name);
        return destroyed;
      },
    };
    const guarded = guardInfrastructure(createFaultInjector(dependencies.faults, dependencies.clock), infrastructure);
    return { ...simulated, kind: 'aws', infrastructure: { ...guarded, hints: simulated.infrastructure.hints } };
  };
}
