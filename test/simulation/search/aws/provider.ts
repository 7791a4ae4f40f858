import { ok } from '../../../../src/base/result.ts';
import type { Machine, SharedInfrastructure } from '../../../../src/model/observed.ts';
import {
  type AwsInfrastructureOptions,
  createAwsInfrastructure,
} from '../../../../src/providers/aws/infrastructure.ts';
import { createSweeps } from '../../../../src/providers/aws/sweeps.ts';
import type { Infrastructure } from '../../../../src/providers/infrastructure.ts';
import { createFaultInjector } from '../../../../src/providers/simulated/faults.ts';
import { guardInfrastructure } from '../../../../src/providers/simulated/guard-ports.ts';
import { createInfrastructure } from '../../../../src/providers/simulated/infrastructure.ts';
import { createSimulatedProvider } from '../../../../src/providers/simulated/provider.ts';
import type { ProviderFactory } from '../../../../src/simulation/simulation.ts';
import type { AwsAccount } from './account.ts';

/** What the infrastructure would get from the agents and the table. */
const WITHOUT_AGENTS = {
  poller: {
    reports: async () => ok([]),
    last: async () => ok({ report: null, isBehind: false, isUnresponsive: false }),
  },
  bootFailures: async () => ok([]),
  countLeftovers: async () => ok(0),
  deleteLeftovers: async () => ok(undefined),
  templates: { put: async () => ok(undefined) },
};

/**
 * The infrastructure of `provider: aws` as it ships: its sweeps, stacks, groups and load balancer. The agents and the table
 * are left out: the engines, the swarm and the record are the simulated provider's.
 */
export function awsProviderOver(account: AwsAccount): ProviderFactory {
  return (dependencies) => {
    const { owner, clock, worlds, faults } = dependencies;
    const simulated = createSimulatedProvider(dependencies);
    const world = createInfrastructure(dependencies);
    const clients = { ...account.clientsOver(worlds), clock };
    const aws = createAwsInfrastructure({
      ...{ ...clients, ...WITHOUT_AGENTS, owner, table: 'skep' },
      ...{ region: async () => 'eu-west-3', sweep: createSweeps(clients).read },
    } as unknown as AwsInfrastructureOptions);

    const infrastructure: Omit<Infrastructure, 'hints'> = {
      ...world,
      resize: aws.resize,
      removeMachine: aws.removeMachine,
      async observe(ref, signal) {
        const reported = await aws.observe(ref, signal);
        if (!reported.ok) return reported;
        const actual = await world.observe(ref, signal);
        if (!actual.ok) return actual;
        const machines = actual.value.machines.flatMap((machine): readonly Machine[] => {
          const instance = reported.value.machines.find(({ id }) => id === machine.id);
          const engine = account.agents.areSilent ? null : machine.engine;
          return instance ? [{ ...machine, engine, ...(instance.standby && { standby: instance.standby }) }] : [];
        });
        return ok({ ...reported.value, machines, shared: combine(reported.value.shared, actual.value.shared) });
      },
      async ensure(ref, request, signal) {
        const ensured = await world.ensure(ref, request, signal);
        return ensured.ok ? aws.ensure(ref, request, signal) : ensured;
      },
      async destroy(ref, signal) {
        const destroyed = await aws.destroy(ref, signal);
        return destroyed.ok ? world.destroy(ref, signal) : destroyed;
      },
    };
    const guarded = guardInfrastructure(createFaultInjector(faults, clock), infrastructure);
    const { followPorts } = aws;
    const { hints } = simulated.infrastructure;
    const swap: typeof simulated.records.swap = async (cluster, revision, next, signal) => {
      const result = await simulated.records.swap(cluster, revision, next, signal);
      const world = result.ok && revision === null && next?.swarmId === null ? worlds.read(cluster) : null;
      if (world?.record?.revision === 1 && world.swarms.length > 0 && world.machines.length > 0)
        account.violations.push({ invariant: 'A2', at: clock.now(), why: `${cluster}: its new record names no swarm` });
      return result;
    };
    return {
      ...simulated,
      records: { ...simulated.records, swap },
      kind: 'aws',
      infrastructure: { ...guarded, ...(followPorts && { followPorts }), hints },
    };
  };
}

const combine = (stacks: SharedInfrastructure, network: SharedInfrastructure): SharedInfrastructure => ({
  ...stacks,
  state: stacks.state === network.state ? stacks.state : 'partial',
  differences: [...stacks.differences, ...network.differences],
  forwardTo: network.forwardTo,
  leftovers: stacks.leftovers + network.leftovers,
});
