import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { eventually } from '../support/engine/docker-oracle.ts';
import { now, type RealCluster, SHORT_HEALTH, startRealCluster } from '../support/real-cluster/real-cluster.ts';

const overrides = { managers: 1, workers: { web: 3 } } as const;
let c: RealCluster;
beforeAll(async () => {
  c = await startRealCluster('hw', 1, overrides);
});
afterAll(() => c?.down());

/** What befalls a worker, and what becomes of it. Each case ends with a whole cluster and nothing left over. */
describe('a worker', () => {
  let victim = '';
  let id = '';
  let swarm = '';
  let since = '';

  beforeAll(async () => {
    swarm = await c.swarmId();
  });
  beforeEach(async () => {
    await c.untilReady(4);
    victim = await c.node('web');
    id = await c.swarm('node', 'inspect', '-f', '{{.ID}}', victim);
    since = now();
  });
  afterEach(async () => {
    expect(await c.swarmId()).toBe(swarm);
  });

  const cameBack = async (): Promise<void> => {
    await eventually('it runs', 60_000, async () => (await c.nodes('web')).includes(victim));
    await c.untilReady(4);
    expect(await c.nodes('web')).toContain(victim);
    expect(await c.swarm('node', 'inspect', '-f', '{{.ID}}', victim)).toBe(id);
  };
  const wasReplaced = async (): Promise<void> => {
    await c.untilReady(4, since);
    expect(await c.nodes('web')).not.toContain(victim);
    expect(await c.engine.docker('ps', '-aq', '--filter', `name=${victim}`)).toBe('');
  };

  it('that was killed is restarted as the same node', async () => {
    await c.engine.docker('kill', victim);
    await cameBack();
  });

  it('that was stopped is restarted as the same node', async () => {
    await c.engine.docker('stop', '-t', '3', victim);
    await cameBack();
  });

  it('that was removed is replaced immediately', async () => {
    await c.engine.docker('rm', '-f', '-v', victim);
    await wasReplaced();
  });

  it('that is frozen is replaced after unhealthyAfter', async () => {
    await c.engine.docker('pause', victim);
    await wasReplaced();
  });

  it('that was cut off from the network is replaced after unhealthyAfter', async () => {
    await c.engine.docker('network', 'disconnect', '-f', `skep-${c.name}`, victim);
    await wasReplaced();
  });

  it('that left the swarm manually is joined again', async () => {
    await c.engine.inNode(victim, 'swarm', 'leave');
    await c.until('it is noticed', (file) => file.status.phase !== 'Ready');
    await c.untilReady(4, since);
  });

  it('that keeps dying is restarted three times and then replaced', async () => {
    for (let deaths = 0; deaths < 4; deaths++) {
      await eventually('it runs', 30_000, async () => (await c.nodes('web')).includes(victim));
      await c.engine.docker('kill', victim);
    }
    await wasReplaced();
  });

  it('is not replaced while its zone and half of its pool are unhealthy: Braked until they return', async () => {
    // Longer than the swarm takes from the first to the last of three to call them Down.
    await c.commit({ ...overrides, spec: { health: { ...SHORT_HEALTH, unhealthyAfter: '10s' } } });
    const frozen = await c.nodes('web');
    for (const node of frozen) await c.engine.docker('pause', node);
    const held = await c.until('Braked', (file) => file.status.holds.some((hold) => hold.reason === 'Braked'));
    expect(held.status.because).toMatch(/Braked|are unhealthy/);
    for (const node of frozen) await c.engine.docker('unpause', node);
    await c.untilReady(4);
    expect(await c.nodes('web')).toEqual(frozen);
  });
});

/** At the end: nothing brings this swarm back. */
describe('the only manager', () => {
  it('does not cause a second swarm when it is lost with its disk, or replaced by an empty machine', async () => {
    const workers = await c.nodes('web');
    await c.engine.docker('rm', '-f', '-v', await c.node('managers'));
    const lost = await c.until('held', (file) => file.status.holds.length > 0);
    expect(lost.status.holds[0]?.reason).toMatch(/QuorumLost|SwarmUnreachable/);
    await new Promise((resolve) => setTimeout(resolve, 6_000));
    for (const node of await c.nodes()) {
      expect(await c.engine.inNode(node, 'info', '-f', '{{.Swarm.ControlAvailable}}')).toBe('false');
    }
    expect(await c.nodes('web')).toEqual(workers);
  });
});
