import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { probeRequestFor } from '../../src/model/network/probe-requests.ts';
import { networkScript } from '../../src/providers/swarm/network/network-script.ts';
import { parseFindings } from '../../src/providers/swarm/network/parse-findings.ts';
import { viewNetworks } from '../../src/providers/swarm/networks-view.ts';
import { IMAGES, type RealEngine, SERVICE_IMAGE, startEngine } from '../support/engine/real-engine.ts';
import { comeBackClosed } from '../support/hosts/come-back-closed.ts';
import { ENTRY_FAULTS, type WatchedNetworks, watchNetworks } from '../support/hosts/watched-networks.ts';

/** Of each kind. Each takes about 20 s. */
const FAULTS = Number(process.env.SKEP_TEST_NETWORK_FAULTS ?? 3);
const HOUR_MS = 3_600_000;

let engine: RealEngine;
let world: WatchedNetworks;

beforeAll(async () => {
  engine = await startEngine('networks', ['--images', IMAGES]);
  world = await watchNetworks(engine, { network: 'Mend' });
});
afterAll(async () => {
  await world?.end();
  await engine?.down();
});

it.each(ENTRY_FAULTS)(
  `skep finds and repairs each of ${FAULTS} entries that are %s, with one action`,
  { timeout: 1_800_000 },
  async (how) => {
    for (let i = 0; i < FAULTS; i += 1) {
      const server = i % 2 === 0 ? 'w1' : 'm1';
      await world.spoil(server, how);
      let acts = 0;
      /** For each reconciliation that saw the fault, the number of probes that had detected it. */
      const detections: number[] = [];
      await world.until('repaired', ({ steps, lost, network }) => {
        expect(lost.length).toBeLessThanOrEqual(1);
        detections.push(...(network?.faults.map(({ looks }) => looks) ?? []));
        acts += steps.filter((kind) => kind === 'repair-forwarding-entries').length;
        return acts > 0;
      });
      // The third probe confirms the fault, and the repair follows at once. The reconciliations until then are no
      // measure of time: a probe of a closed path waits 3 s, and skep's clock runs seven times as fast here.
      expect(detections.join('')).toMatch(/^1+2+3$/);
      await world.until('well', ({ network }) => network?.faults.length === 0);
      expect([await world.leadsTo(server), acts]).toEqual(['w2', 1]);
    }
    expect(await world.tasksOfApi()).toBe(1);
  },
);

it(`skep detects each of ${FAULTS} closed ports, and their reopening`, { timeout: 1_800_000 }, async () => {
  for (let i = 0; i < FAULTS; i += 1) {
    const server = (['m1', 'w1', 'w2'] as const)[i % 3] ?? 'm1';
    const rule = (how: '-I' | '-D') =>
      world.hosts.on(server, 'iptables', how, 'INPUT', '-p', 'udp', '--dport', '4789', '-j', 'DROP');
    await rule('-I');
    await world
      .until('told', ({ lost }) =>
        lost.some((what) => what.startsWith(`overlay network packets between ${server} and the other`)),
      )
      .finally(() => rule('-D'));
    await world.until('well', ({ network }) => network?.faults.length === 0);
  }
});

it('skep deletes a repaired entry that has outlived its task, before it blocks the next one', {
  timeout: 600_000,
}, async () => {
  const isDocker29 = (await world.hosts.docker('w1', 'version', '-f', '{{.Server.Version}}')).startsWith('29.');
  if (isDocker29) {
    const blocked = await world.leaveEntry();
    expect(await world.replaceTask()).toEqual({ address: blocked, isReachable: false });
  }
  const address = await world.leaveEntry();
  await world.until('repaired', ({ steps }) => steps.includes('repair-network'));
  await world.until('healthy', ({ network }) => network?.faults.length === 0);
  expect(await world.replaceTask()).toEqual({ address, isReachable: true });
});

it(`skep restores each of ${FAULTS} lost DNS records with one restart of the service`, {
  timeout: 1_800_000,
}, async () => {
  const before = await world.tasksOfApi();
  for (let i = 0; i < FAULTS; i += 1) {
    await world.loseName();
    await world.until('told', ({ lost }) =>
      lost.some((what) => /do not resolve api \(DNS record missing\)/.test(what)),
    );
    await world.until('well', ({ lost, network }) => lost.length + (network?.faults.length ?? 0) === 0);
    // A service restarts once an hour.
    await world.look(HOUR_MS);
  }
  // Docker lists five tasks of a place at most.
  expect(await world.tasksOfApi()).toBe(Math.min(before + FAULTS, 5));
});

it('skep raises no alert while every service is updated', async () => {
  const { hosts, look } = world;
  let isOver = false;
  const rolled = Promise.all(
    ['web', 'api'].map((name) => hosts.docker('m1', 'service', 'update', '-q', '--force', name)),
  );
  rolled.then(
    () => (isOver = true),
    () => (isOver = true),
  );
  // Looks are 3 s apart: two pass while skep looks.
  for (let after = 0; after < 3; after += isOver ? 1 : 0) expect((await look(1_000)).lost).toEqual([]);
  await rolled;
});

it(`skep keeps each of ${FAULTS} servers drained that return with a closed port`, { timeout: 1_800_000 }, async () => {
  for (let i = 0; i < FAULTS; i += 1) await comeBackClosed(engine, world);
});

const LOOKS = 50 * FAULTS;

it(`${LOOKS} network checks harm no engine while a service is updated repeatedly`, { timeout: 1_800_000 }, async () => {
  const { hosts } = world;
  const inspect = async (kind: string, ...list: string[]) =>
    JSON.parse(await hosts.docker('m1', 'inspect', '--type', kind, ...(await hosts.docker('m1', ...list)).split('\n')));
  const swarm = viewNetworks(
    await inspect('node', 'node', 'ls', '-q'),
    await inspect('service', 'service', 'ls', '-q'),
    await inspect('task', 'service', 'ps', '-qf', 'desired-state=running', 'web', 'api'),
    await inspect('network', 'network', 'ls', '-qf', 'driver=overlay'),
  );
  const lives = () => engine.docker('inspect', '-f', '{{.State.Running}} {{.State.StartedAt}}', ...hosts.names);
  const before = await lives();
  const asked = { findings: new Map(), suspects: new Set<never>(), now: Number.POSITIVE_INFINITY };
  let looks = 0;
  const looking = swarm.servers.map(async ({ id, name }) => {
    while (looks < LOOKS) {
      looks += 1;
      const question = probeRequestFor(id, swarm, asked);
      const found = parseFindings(await hosts.on(name, 'sh', '-c', networkScript(question)), question);
      expect([question.names.length, question.entries.length]).not.toContain(0);
      expect(found.isEarly).toBeUndefined();
      // Docker removes the network's namespace with a server's last task. Only w2 has a task that is not being replaced.
      expect((found.unknown ?? []).filter(({ reason }) => name === 'w2' || reason !== 'no-result')).toEqual([]);
      asked.findings.set(id, found);
    }
  });
  const updating = async () => {
    while (looks < LOOKS) await hosts.docker('m1', 'service', 'update', '-q', '--force', 'web');
  };
  await Promise.all([...looking, updating()]).finally(() => (looks = LOOKS));
  // A server's container ends with its engine.
  expect(await lives()).toBe(before);
  for (const name of hosts.names) {
    const { stderr } = await promisify(execFile)('docker', ['-H', engine.dockerHost, 'logs', name], {
      maxBuffer: 64 << 20,
    });
    expect(stderr).toContain('API listen on');
    expect(stderr).not.toMatch(/panic|fatal error/);
  }
});

it('skep reports a network before it runs out of IP addresses', async () => {
  const { hosts, until } = world;
  await hosts.docker('m1', 'network', 'create', '-d', 'overlay', '--subnet', '10.99.0.0/29', 'tiny');
  const how = ['--detach', '--no-resolve-image', '--network', 'tiny', '--name', 'many', '--replicas', '6'];
  await hosts.docker('m1', 'service', 'create', ...how, SERVICE_IMAGE, 'sleep', '100000');
  const tiny = { name: 'tiny', size: 5, isFull: true };
  await until('full', ({ network }) => network?.low?.some((low) => `${low.name}` === 'tiny' && low.isFull) === true);
  expect((await world.look()).network?.low).toEqual([tiny]);
});
