import type { MachineId } from '../../../src/model/ids.ts';
import type { Member } from '../../../src/model/swarm/swarm-view.ts';
import { createActionHelpers } from '../../../src/providers/simulated/action-helpers.ts';
import { startServiceUpdate } from '../../../src/providers/simulated/updates.ts';
import type { WorldService } from '../../../src/providers/simulated/workload.ts';
import { UNLOCK_KEY } from '../../../src/providers/simulated/world.ts';
import { aSpec, SOURCE } from '../planner/builders.ts';
import type { SimulatedController } from '../planner/healing.ts';

const signal = new AbortController().signal;

/**
 * `docker` as people type it beside a simulated cluster, as far as `CURES` names it. What the simulated swarm refuses, and a command that is not
 * known here, fails.
 */
export async function typeDocker(sim: SimulatedController, line: string): Promise<string> {
  const inSwarm = /^skep docker (\S+) -- (.+)$/.exec(line);
  if (inSwarm?.[1] === sim.cluster) return onManager(sim, (inSwarm[2] ?? '').split(' '));
  const [, machine, command] = /^docker exec -it (\S+) docker (.+)$/.exec(line) ?? [];
  if (machine && command === 'swarm unlock') await sim.acts.unlock(sim.cluster, machine as MachineId);
  else if (machine && command === 'swarm leave --force')
    done(await sim.provider.swarm.leave(refOf(sim), machine as MachineId, signal));
  else throw new Error(`nobody knows ${line}`);
  return '';
}

/** The same on one of its nodes. */
export async function typeOnNode(sim: SimulatedController, node: MachineId, line: string): Promise<string> {
  if (line !== 'docker volume ls') throw new Error(`nobody knows ${line}`);
  const { things = [] } = sim.worlds.read(sim.cluster)?.machines.find(({ id }) => id === node) ?? {};
  return things.flatMap(({ kind, name }) => (kind === 'volume' ? [name] : [])).join('\n');
}

async function onManager(sim: SimulatedController, words: readonly string[]): Promise<string> {
  const { cluster, acts, provider } = sim;
  const [what, verb] = words;
  const subject = words.at(-1) ?? '';
  const after = (option: string): string | undefined => words[words.indexOf(option, 2) + 1 || words.length];
  const [label = '', value = ''] = (after('--label-add') ?? '').split('=');
  const onNode = async (
    act: (via: MachineId, member: Member) => Promise<{ readonly ok: boolean }>,
  ): Promise<string> => {
    const { swarm } = await sim.world();
    const member = swarm?.members.find(({ hostname }) => hostname === subject);
    if (!swarm || !member) throw new Error(`there is no node ${subject}`);
    return done(await act(swarm.through as MachineId, member));
  };
  const onService = async (change: (service: WorldService) => void): Promise<string> =>
    done(
      await createActionHelpers(sim.worlds, signal).onSwarm(cluster, (swarm) => {
        const service = swarm.services.find(({ name }) => name === subject);
        if (!service) throw new Error(`there is no service ${subject}`);
        change(service);
        startServiceUpdate(swarm, service);
        return { ok: true, value: undefined };
      }),
    );
  const ref = refOf(sim);
  switch (`${what} ${verb}`) {
    case 'node promote':
      return onNode((via, member) => provider.swarm.promote(ref, via, member, signal));
    case 'node demote':
      return onNode((via, member) => provider.swarm.demote(ref, via, member, signal));
    case 'node rm':
      return onNode((via, { id }) => provider.swarm.remove(ref, via, id, words.includes('--force'), signal));
    case 'node update':
      return onNode((via, member) => {
        const { [after('--label-rm') ?? '']: _, ...labels } = { ...member.labels, ...(label && { [label]: value }) };
        const availability = words.includes('--availability') ? 'active' : member.availability;
        return provider.swarm.setNode(ref, via, member, { availability, labels }, signal);
      });
    case 'service rollback':
      return onService((service) => void delete service.broken);
    case 'service update':
      return onService((service) => {
        const bound = after('--constraint-add');
        if (bound) service.constraints = [...service.constraints, bound];
        if (label) service.labels = { ...service.labels, [label]: value };
        if (words.includes('--force')) service.forceUpdate += 1;
      });
    case 'swarm ca':
      return done(await acts.rotateRoot(cluster));
    case 'swarm unlock-key':
      return UNLOCK_KEY;
    case 'swarm update':
      return done(await acts.autolock(cluster, !words.includes('--autolock=false')));
    default:
      throw new Error(`nobody knows docker ${words.join(' ')}`);
  }
}

const refOf = ({ cluster }: SimulatedController) => ({ cluster, spec: aSpec({ name: cluster }), path: SOURCE.path });

function done(result: { readonly ok: boolean }): string {
  if (!result.ok) throw new Error(JSON.stringify(result));
  return '';
}
