import type { ClusterName, MachineId } from '../../src/model/ids.ts';
import { createActions, type NewService } from '../../src/providers/simulated/actions.ts';
import { NON_ZERO_EXIT } from '../../src/providers/simulated/workload.ts';
import type { WorldStore } from '../../src/providers/simulated/world-store.ts';
import { type BadUpdate, must, type OutsideActs, type PlainService } from './subject.ts';

const plain = ({ name, isGlobal, hostPort }: PlainService): NewService => ({
  name,
  replicas: isGlobal ? 'global' : 1,
  hostPorts: hostPort ? [`${hostPort}/tcp`] : [],
});

/** What nature and people do to simulated machines. */
export function simulatedActs(worlds: WorldStore): OutsideActs {
  const acts = createActions(worlds);
  const HARM = { frozen: [acts.freeze, acts.thaw], 'cut off': [acts.cutOff, acts.heal] } as const;
  const restore = async (how: keyof typeof HARM, cluster: ClusterName, machine: MachineId): Promise<void> =>
    must(await HARM[how][1](cluster, machine));
  return {
    killMachine: async ({ cluster }, machine) => must(await acts.killMachine(cluster, machine)),
    async harmMachine({ cluster }, machine, how) {
      must(await HARM[how][0](cluster, machine));
      return () => restore(how, cluster, machine);
    },
    removeNetwork: async ({ cluster }) => must(await acts.damageInfrastructure(cluster, 'the network is missing')),
    deployService: async ({ cluster }, _, service) =>
      must(await acts.deployService(cluster, { ...service, updateOrder: 'start-first' })),
    async deployExitingService({ cluster }, _, name, exit) {
      const failure = exit === 'crash' ? NON_ZERO_EXIT : 'task: non-zero exit (137): dockerexec: unhealthy container';
      const behavior: Partial<NewService> =
        exit === 'success'
          ? { stack: { program: name, endsAfterMs: 100 } }
          : { stack: { program: name, failure }, broken: true };
      const labels = { 'com.docker.stack.namespace': 'exits' };
      must(await acts.deployService(cluster, { name, replicas: 1, restart: 'on-failure', labels, ...behavior }));
    },
    async deployJob({ cluster }, _, { name, isLabelled, state }) {
      const labels = { 'com.docker.stack.namespace': 'jobs', ...(isLabelled && { 'skep.one-shot': 'true' }) };
      const runMs = state === 'running' ? 100_000_000 : 100;
      const stack = { program: name, endsAfterMs: runMs };
      const job = { name, replicas: 1, restart: 'none', labels, job: !isLabelled, jobMs: runMs, stack } as const;
      must(await acts.deployService(cluster, { ...job, ...(state === 'failed' && { broken: true }) }));
    },
    deployPlainService: async ({ cluster }, _, service) => must(await acts.deployService(cluster, plain(service))),
    async breakService({ cluster }, _, service, update) {
      const failure = 'invalid mount config for type "bind": bind source path does not exist: /no/such/directory';
      const changes: Readonly<Record<BadUpdate, Partial<NewService>>> = {
        'command that exits': { broken: true },
        'missing mount': { broken: true, stack: { program: update, failure } },
        'unmet constraint': { constraints: ['node.labels.teir==web'] },
        'used host port': { hostPorts: ['9000/tcp'] },
      };
      must(await acts.deployService(cluster, { ...plain(service), ...changes[update] }));
    },
    removeService: async ({ cluster }, _, name) => must(await acts.removeService(cluster, name)),
    async specOf({ cluster }, _, name) {
      const services = worlds.read(cluster)?.swarms.flatMap((swarm) => swarm.services);
      const { version: _v, update: _u, ...spec } = services?.find((service) => service.name === name) ?? {};
      return spec;
    },
  };
}
