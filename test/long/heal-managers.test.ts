import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { eventually } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { now, type RealCluster, SHORT_HEALTH, startRealCluster } from '../support/real-cluster/real-cluster.ts';

const overrides = { managers: 3, workers: { web: 1 } } as const;
/** Three managers and a worker, kept by all cases but the last. */
let c: RealCluster;
beforeAll(async () => {
  c = await startRealCluster('hm', 2, overrides);
});
afterAll(() => c?.down());

/** What befalls managers. The swarm stays the same one, its services and secrets with it, whatever happens. */
describe('a manager', () => {
  let swarm = '';
  let since = '';

  const manager = async (isLeader: boolean): Promise<string> => {
    const found = (await c.members()).find((m) => (isLeader ? m.manager === 'leader' : m.manager === 'reachable'));
    expect(found).toBeDefined();
    return found?.hostname ?? '';
  };
  const wasReplaced = async (victim: string): Promise<void> => {
    await c.untilReady(4, since);
    expect(await c.nodes('managers')).not.toContain(victim);
    expect(await c.engine.docker('ps', '-aq', '--filter', `name=${victim}`)).toBe('');
  };

  beforeAll(async () => {
    swarm = await c.swarmId();
    await c.swarm('service', 'create', '--detach', '--no-resolve-image', '--name', 'kept', SERVICE_IMAGE);
    const node = await c.node('managers');
    await c.engine.docker('exec', node, 'sh', '-c', 'echo planted | docker secret create planted -');
  });
  beforeEach(async () => {
    await c.untilReady(4);
    since = now();
  });
  afterEach(async () => {
    expect(await c.swarmId()).toBe(swarm);
    expect(await c.swarm('service', 'ls', '--format', '{{.Name}}')).toBe('kept');
    expect(await c.swarm('secret', 'ls', '--format', '{{.Name}}')).toBe('planted');
  });

  it('that was killed is restarted as the same peer', async () => {
    const victim = await manager(false);
    await c.engine.docker('kill', victim);
    await eventually('it runs', 60_000, async () => (await c.nodes()).includes(victim));
    await c.untilReady(4);
  });

  it('that was removed is replaced, after it is removed from Raft', async () => {
    const victim = await manager(false);
    await c.engine.docker('rm', '-f', '-v', victim);
    await wasReplaced(victim);
  });

  it('that was the leader and was removed is replaced', async () => {
    const victim = await manager(true);
    await c.engine.docker('rm', '-f', '-v', victim);
    await wasReplaced(victim);
  });

  it('that is frozen is replaced after unhealthyAfter', async () => {
    const victim = await manager(false);
    await c.engine.docker('pause', victim);
    await wasReplaced(victim);
  });

  it('that was cut off from the network is replaced after unhealthyAfter', async () => {
    const victim = await manager(false);
    await c.engine.docker('network', 'disconnect', '-f', `skep-${c.name}`, victim);
    await wasReplaced(victim);
  });

  it('that is frozen along with another causes a hold without changes, which clears when both return', async () => {
    const nodes = await c.nodes();
    const frozen = (await c.nodes('managers')).slice(0, 2);
    for (const node of frozen) await c.engine.docker('pause', node);
    try {
      const held = await c.until('held', (f) => f.status.holds.some((h) => h.reason === 'SwarmUnreachable'));
      expect(held.status.because).toContain('2 of 3 managers are running but unreachable');
      await new Promise((resolve) => setTimeout(resolve, 8_000));
      expect(await c.nodes()).toEqual(nodes);
    } finally {
      for (const node of frozen) await c.engine.docker('unpause', node);
    }
    await c.untilReady(4);
    expect(await c.nodes()).toEqual(nodes);
  });

  it('that stopped along with all other nodes is restarted with them, and none is recreated', async () => {
    const nodes = await c.nodes();
    await c.engine.docker('kill', ...nodes);
    await eventually('all run', 60_000, async () => (await c.nodes()).length === nodes.length);
    await c.untilReady(4);
    expect(await c.nodes()).toEqual(nodes);
  });

  it("returns with the same nodes and the same swarm after the host's engine restarts", async () => {
    const nodes = await c.nodes();
    // Its nodes come back one after the other, the last one when the swarm has called it Down.
    await c.commit({ ...overrides, spec: { health: { ...SHORT_HEALTH, unhealthyAfter: '60s' } } });
    await c.engine.restart();
    await eventually('all run', 90_000, async () => (await c.nodes()).length === nodes.length);
    await c.untilReady(4);
    expect(await c.nodes()).toEqual(nodes);
  });
});

describe('two of three managers', () => {
  it('that are lost with their disks cause QuorumLost with clear advice, and nothing is changed', async () => {
    const [first, second, survivor] = await c.nodes('managers');
    // Both at once, as far as skep can see: of two lost one after the other the first is rightly replaced.
    await c.controller.stop();
    await c.engine.docker('rm', '-f', '-v', first ?? '', second ?? '');
    c.restart();
    // Its own engine takes 20 s to answer after it lost its leader; only then is it known as the survivor.
    const words = `skep recover hm --survivor ${survivor}`;
    const lost = await c.until('QuorumLost, and the survivor named', (file) => file.status.because.includes(words));
    expect(lost.status.holds[0]?.reason).toBe('QuorumLost');
    const left = await c.nodes();
    expect(left).toEqual([survivor, await c.node('web')]);
    await new Promise((resolve) => setTimeout(resolve, 8_000));
    expect(await c.nodes()).toEqual(left);
  });
});
