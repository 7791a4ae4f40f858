import { enqueueIntent } from '../../../../src/controller/store/inbox.ts';
import { type ClusterName, MANAGERS } from '../../../../src/model/ids.ts';
import { isAwaitingRestore } from '../../../../src/model/policy/pinned-node.ts';
import type { Intent } from '../../../../src/model/record.ts';
import type { Recovery } from '../../../../src/model/recovery.ts';
import { REBOOT_REQUEST_TTL_MS } from '../../../../src/model/restart.ts';
import type { StatusFile } from '../../../../src/model/status/status.ts';
import { snapshotsIn } from '../../../../src/providers/simulated/data-work.ts';
import type { World, WorldMachine } from '../../../../src/providers/simulated/world.ts';
import { type EventOutcome, pickTargetMachine } from '../../../../src/simulation/machine-failures.ts';
import type { ScenarioEvent } from '../../../../src/simulation/scenario.ts';
import { PATHS, type Simulation } from '../../../../src/simulation/simulation.ts';

type IntentAct = Extract<
  ScenarioEvent,
  {
    kind:
      | 'pause-intent'
      | 'confirm'
      | 'retry'
      | 'abort'
      | 'rollout'
      | 'rebalance'
      | 'recover'
      | 'backup'
      | 'reboot'
      | 'agree'
      | 'move-service'
      | 'restore-service'
      | 'restore-waiting';
  }
>;

/** How long an agreement is valid; the same as for `skep recover` and `skep backup`. */
const AGREED_FOR_MS = 15 * 60_000;

/** Requests of operators outside the spec. */
export async function performIntent(sim: Simulation, cluster: ClusterName, act: IntentAct): Promise<EventOutcome> {
  const { tree, clock, watchers, random } = sim;
  async function leave(kind: Intent['kind'], more: Partial<Intent> = {}): Promise<void> {
    const intent = { id: random.id(12), kind, by: 'ops', at: clock.now(), reason: null, until: null, ...more };
    await enqueueIntent(PATHS.state, { cluster, intent }, tree.disk);
    for (const hint of [...watchers]) hint();
  }
  const world = sim.worlds.read(cluster);
  switch (act.kind) {
    case 'pause-intent':
      await leave('pause', act.forMs === undefined ? {} : { until: clock.now() + act.forMs });
      return {
        what: `skep pause ${cluster}${act.forMs === undefined ? '' : ` for ${Math.round(act.forMs / 1_000)} s`}`,
        undo: () => leave('resume'),
        afterMs: act.undoMs,
      };
    case 'recover': {
      const recovery = world && recoveryFor(world);
      if (!recovery) return { what: `skep recover ${cluster}: there is nothing to recover` };
      await leave('recover', { until: clock.now() + AGREED_FOR_MS, recovery });
      return { what: `skep recover ${cluster}: ${recovery.how}` };
    }
    case 'backup': {
      const machine = pickTargetMachine(world, 'manager', act.roll)?.id;
      if (machine === undefined) return { what: `skep backup ${cluster}: no manager to read` };
      await leave('backup', { until: clock.now() + act.ms, machine });
      return { what: `skep backup ${cluster}: ${machine} is to be read` };
    }
    case 'agree': {
      const text = tree.text(`${PATHS.status}/${cluster}.json`);
      const { stacks = [] } = text ? (JSON.parse(text) as StatusFile).status : {};
      const { name, change } = stacks.find((stack) => stack.change !== undefined) ?? {};
      if (change === undefined) return { what: `skep confirm ${cluster}: no stack waits for it` };
      await leave('confirm-change', { change });
      return { what: `skep confirm ${cluster} --change ${change}, for stack ${name}` };
    }
    case 'move-service': {
      const swarm = world?.swarms[0];
      const service = swarm?.services.filter(({ localData }) => localData.length > 0).at(act.roll < 0.5 ? 0 : -1);
      const to = pickTargetMachine(world, 'worker', (act.roll * 2) % 1)?.id;
      if (!service || to === undefined) return { what: `skep move ${cluster}: there is nothing to move` };
      await leave('move', { service: service.name, to, limitMs: 5 * 60_000 });
      return { what: `skep move ${cluster} ${service.name} ${to}` };
    }
    case 'restore-service': {
      const services = Object.entries(world?.record?.backups?.services ?? {});
      const [service, note] = services[Math.floor(act.roll * services.length)] ?? [];
      const from = note?.kept?.[0]?.at;
      if (service === undefined || from === undefined) return { what: `skep restore ${cluster}: there is no backup` };
      await leave('restore', { service, from });
      return { what: `skep restore ${cluster} ${service}` };
    }
    case 'restore-waiting': {
      const waiting = (world?.swarms[0]?.services ?? []).filter(isAwaitingRestore);
      for (const { name: service } of waiting) {
        // The stack may have been renamed.
        const snapshot =
          world && snapshotsIn(world).findLast((one) => one.service.split('_')[1] === service.split('_')[1]);
        if (snapshot) await leave('restore', act.empty ? { service, empty: true } : { service, snapshot });
      }
      return { what: `skep restore ${cluster}${act.empty ? ' --empty' : ''}: ${waiting.length} waiting` };
    }
    case 'reboot': {
      const machine = pickTargetMachine(world, 'any', act.roll)?.id;
      if (machine === undefined) return { what: `skep reboot ${cluster}: there is no server` };
      await leave('reboot', { until: clock.now() + REBOOT_REQUEST_TTL_MS, machines: [machine] });
      return { what: `skep reboot ${cluster} ${machine}` };
    }
    default:
      await leave(act.kind, act.kind === 'abort' || act.kind === 'rollout' ? { specHash: null } : {});
      return { what: `skep ${act.kind} ${cluster}` };
  }
}

/**
 * The recovery that `skep recover` proposes, and an operator agrees to, when the swarm has lost its majority for good;
 * null: there is nothing to recover.
 */
function recoveryFor({ machines, swarms, record }: World): Recovery | null {
  if (record?.swarmId == null) return null;
  const { swarmId } = record;
  const peers = new Set(swarms.flatMap((swarm) => swarm.peers.map((peer) => peer.node)));
  const answering = machines
    .filter((m) => m.state === 'running' && !m.frozen && !m.trouble && m.membership && peers.has(m.membership.node))
    .map((m) => m.id)
    .sort();
  if (answering.length > peers.size / 2) return null;
  const [survivor] = answering;
  const wasManager = ({ pool, host, membership }: WorldMachine): boolean =>
    host ? membership !== null && peers.has(membership.node) : pool === MANAGERS;
  const removes = machines.filter((m) => wasManager(m) && m.state === 'stopped').map((m) => m.id);
  return survivor === undefined
    ? { how: 'start-over', swarmId, removes }
    : { how: 'survivor', survivor, swarmId, removes };
}
