import { describe, expect, it, onTestFinished } from 'vitest';
import { expand } from '../../src/model/desired.ts';
import type { MachineId } from '../../src/model/ids.ts';
import type { Intent } from '../../src/model/record.ts';
import { createSimulatedHosts } from '../../src/providers/simulated/hosts/provider.ts';
import type { World, WorldMachine } from '../../src/providers/simulated/world.ts';
import { createHostActs } from '../simulation/search/operators/host-acts.ts';
import { aHostsSpec } from '../support/hosts/hosts-world.ts';
import { SOURCE } from '../support/planner/builders.ts';
import { reconcileFor } from '../support/planner/healing.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

const MINUTE = 60_000;
const HOSTS = ['m1', 'm2', 'm3', 'w1', 'w2'] as MachineId[];
type Fault = { readonly kind: 'no-ipvs' } | { readonly kind: 'port-filtered'; readonly port: number };
const NO_IPVS: Fault = { kind: 'no-ipvs' };
const filtered = (port: number): Fault => ({ kind: 'port-filtered', port });

const isTouched = ({ host, engineVersion }: WorldMachine): boolean =>
  host?.restart !== undefined || engineVersion !== '26.1.5';

/**
 * Five servers in virtual time. `web` publishes 8080 through the routing mesh, and `edge` 8081 in host mode.
 * @param fault what each server comes back with after a reboot or an upgrade
 */
async function aSwarmWithPorts(fault?: Fault) {
  const sim = createSimulatedController(1, { over: (_, parts) => createSimulatedHosts(parts) });
  const { cluster, worlds, clock, acts } = sim;
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  sim.provider.infrastructure.hints(() => {}, stop.signal);
  const declare = (version: string) => {
    const more = `  engine: {version: "${version}"}\n  rollout: {settle: 2s}`;
    sim.say({ kind: 'document', desired: expand(aHostsSpec({ more }), SOURCE) });
  };
  const hosts = HOSTS.map((name) => ({ name, zone: 'a', engineVersion: '26.1.5' }));
  await createHostActs(worlds).standUp(cluster, 'me', hosts, null);
  declare('26.1.5');
  await reconcileFor(sim, MINUTE);
  await acts.deployService(cluster, { name: 'web', replicas: 2, ingressPorts: [8080] });
  await acts.deployService(cluster, { name: 'edge', replicas: 'global', hostPorts: ['8081/tcp'] });
  await reconcileFor(sim, MINUTE);

  const change = (mutate: (world: World) => unknown) =>
    worlds.change(cluster, null, stop.signal, ({ world }) => void (world && mutate(world)));
  const plant = (on: string, planted: Fault) =>
    change(
      (world) => (world.troubles = [...(world.troubles ?? []), { ...planted, on: on as MachineId, at: world.at }]),
    );
  const touched = () => (worlds.read(cluster)?.machines ?? []).filter(isTouched).map(({ id }) => id);
  const broken = new Set<string>();
  sim.hooks.beforePass = async () => {
    for (const id of touched()) {
      if (fault && !broken.has(id)) await plant(id, fault);
      broken.add(id);
    }
  };
  const submit = (intent: Pick<Intent, 'kind' | 'machines'>) =>
    sim.intents.push({
      id: `${intent.kind}${clock.now()}`,
      by: 'ops',
      at: clock.now(),
      reason: null,
      until: null,
      ...intent,
    });
  return {
    ...{ sim, declare, plant, submit },
    repair: () => change((world) => delete world.troubles),
    reboot: () => submit({ kind: 'reboot', machines: HOSTS }),
    async runFor(minutes: number) {
      await reconcileFor(sim, minutes * MINUTE);
      const { phase, holds } = sim.status().status;
      const members = worlds.read(cluster)?.swarms[0]?.members ?? [];
      const drained = members.flatMap(({ hostname, availability }) => (availability === 'active' ? [] : hostname));
      return { phase, touched: touched(), drained, holds: holds.map(({ what, why }) => `${what}: ${why}`) };
    },
  };
}

const FINISHED = { phase: 'Ready', touched: HOSTS, drained: [], holds: [] };

describe('a rollout on servers with published ports', () => {
  it('reboots all servers, although each drain closes a port in host mode', async () => {
    const { reboot, runFor } = await aSwarmWithPorts();
    reboot();
    expect(await runFor(12)).toEqual(FINISHED);
  });

  it('stops at the first server that boots without IPVS, and continues after a repair', async () => {
    const { reboot, runFor, repair } = await aSwarmWithPorts(NO_IPVS);
    reboot();
    expect(await runFor(6)).toMatchObject({
      touched: ['w1'],
      drained: ['w1'],
      holds: [
        expect.stringMatching(
          /^let w1 accept tasks: port 8080 \(web\) answered before and does not answer on w1: .*ip_vs/,
        ),
      ],
    });
    await repair();
    expect(await runFor(6)).toMatchObject({ touched: ['w1', 'w2'], drained: ['w2'] });
  });

  it.each([false, true])('stops at a server without IPVS even if no port is probed (--now: %s)', async (isForced) => {
    const { sim, reboot, runFor, submit } = await aSwarmWithPorts(NO_IPVS);
    await sim.acts.deployService(sim.cluster, {
      name: 'web',
      replicas: 2,
      ingressPorts: [8080],
      labels: { 'skep.probe': 'off' },
    });
    await runFor(1);
    reboot();
    if (isForced) submit({ kind: 'rollout' });
    expect(await runFor(6)).toMatchObject({
      touched: ['w1'],
      drained: ['w1'],
      holds: [expect.stringContaining('ip_vs')],
    });
  });

  it('stops an upgrade at a filtered port, and continues once the service is removed', async () => {
    const { sim, declare, runFor } = await aSwarmWithPorts(filtered(8080));
    declare('28.5.2');
    const { touched, drained, holds } = await runFor(6);
    expect([touched.length, drained, holds]).toEqual([1, touched, [expect.stringContaining('port 8080 (web)')]]);
    await sim.acts.removeService(sim.cluster, 'web');
    expect(await runFor(12)).toEqual(FINISHED);
  });

  it('activates a server to check its port in host mode, and touches no other if that fails', async () => {
    const { reboot, runFor } = await aSwarmWithPorts(filtered(8081));
    reboot();
    expect(await runFor(8)).toMatchObject({
      touched: ['w1'],
      drained: [],
      holds: [expect.stringContaining('port 8081 (edge) answered before and does not answer on w1')],
    });
  });

  it('is not complete until the ports of the last server answer, or an operator accepts the failure', async () => {
    const { runFor, submit } = await aSwarmWithPorts(filtered(8081));
    submit({ kind: 'reboot', machines: ['w1'] as MachineId[] });
    for (let seconds = 5; seconds <= 120; seconds += 5) expect((await runFor(5 / 60)).phase).not.toBe('Ready');
    expect(await runFor(6)).toMatchObject({
      drained: [],
      holds: [expect.stringContaining('port 8081 (edge) answered before and does not answer on w1')],
    });
    submit({ kind: 'rollout' });
    expect(await runFor(1)).toMatchObject({ phase: 'Ready', holds: [] });
  });

  it('ignores a port that was closed before', async () => {
    const { reboot, runFor, plant } = await aSwarmWithPorts();
    await plant('w1', filtered(8080));
    await runFor(2);
    reboot();
    expect(await runFor(12)).toEqual(FINISHED);
  });

  it('accepts only the current failure on skep rollout --now', async () => {
    const { reboot, runFor, submit } = await aSwarmWithPorts(NO_IPVS);
    reboot();
    submit({ kind: 'rollout' });
    expect(await runFor(6)).toMatchObject({ touched: ['w1'], drained: ['w1'] });
    submit({ kind: 'rollout' });
    expect(await runFor(6)).toMatchObject({ touched: ['w1', 'w2'], drained: ['w2'] });
  });
});
