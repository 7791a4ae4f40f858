import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { doctorReportSchema } from '../../../src/model/finding.ts';
import { detectNetworkFaults } from '../../../src/model/network/detect-faults.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import { askedAll, idOf, SHOP, someNetworks } from '../../support/network/networks.ts';
import { aSwarmInspection } from '../../support/network/swarm-inspections.ts';
import { aService, aTask } from '../../support/planner/builders.ts';
import { createCliHarness } from '../support/cli-context.ts';
import { aHost, anEngine, anExam } from '../support/host-exam.ts';
import { put } from '../support/status-builder.ts';

const document = (name: string, provider: string, local: object = {}): string =>
  JSON.stringify({
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name },
    spec: { provider, managers: { count: 1 }, local },
  });

describe('skep doctor', () => {
  it('finds no problems on a healthy host, and test-starts the node that npm start would create', async () => {
    const exam = anExam();
    const harness = await createCliHarness({ hostPreflight: async () => exam });
    expect(await harness.run('doctor')).toBe(0);
    expect(harness.stdout.text()).toContain('✓ node: a test node started (docker:28-dind, already here)\n');
    expect(exam.tried).toEqual(['docker:28-dind']);
    expect(exam.closed).toBe(true);
  });

  it('exits 1 on a problem, prints the remediation below it, and starts no test node', async () => {
    const exam = anExam({ answers: false, why: 'connect ENOENT', isApiIncompatible: false });
    const harness = await createCliHarness({ hostPreflight: async () => exam });
    expect(await harness.run('doctor')).toBe(1);
    expect(harness.stdout.text()).toMatch(
      /^✗ engine: no Docker engine is reachable \(connect ENOENT\)\n {4}→ start Docker/,
    );
    expect(harness.stdout.text()).toContain('provider simulated');
    expect(exam).toMatchObject({ tried: [], closed: true });
  });

  it.each([
    ['no test node on an engine with an unsupported API version', { api: { lowest: '1.12', highest: '1.39' } }, 0],
    ['a test node even when an unrelated check fails', { clockAheadMs: 7_200_000 }, 1],
  ])('starts %s', async (_, overrides, tries) => {
    const exam = anExam({ answers: true, facts: anEngine(overrides) });
    const harness = await createCliHarness({ hostPreflight: async () => exam });
    expect(await harness.run('doctor')).toBe(1);
    expect(exam.tried).toHaveLength(tries);
  });

  it('names the command for a cluster on other servers, if it checks only this host', async () => {
    const harness = await createCliHarness({ hostPreflight: async () => anExam() });
    const spec = JSON.parse(document('prod', 'hosts'));
    spec.spec = { ...spec.spec, local: undefined, hosts: { machines: [{ name: 's1', ssh: 's1', pool: 'managers' }] } };
    await put(harness.dir, 'clusters/prod.yaml', JSON.stringify(spec));
    expect(await harness.run('doctor')).toBe(0);
    expect(harness.stderr.text()).toContain('To check a cluster: skep doctor prod');
  });

  it('needs no engine if all clusters run on other servers', async () => {
    const exam = anExam({ answers: false, why: 'connect ENOENT', isApiIncompatible: false });
    const harness = await createCliHarness({ hostPreflight: async () => exam });
    const spec = JSON.parse(document('prod', 'hosts'));
    spec.spec = { ...spec.spec, local: undefined, hosts: { machines: [{ name: 's1', ssh: 's1', pool: 'managers' }] } };
    await put(harness.dir, 'clusters/prod.yaml', JSON.stringify(spec));
    expect(await harness.run('doctor')).toBe(0);
    expect(harness.stdout.text()).toContain('no cluster here needs a Docker engine');
    await put(harness.dir, 'clusters/dev.yaml', document('dev', 'local'));
    expect(await harness.run('doctor')).toBe(1);
  });

  it('distinguishes a failing binary from a missing one', async () => {
    const harness = await createCliHarness();
    await writeFile(join(harness.dir, 'docker'), '#!/bin/sh\nexit 3\n', { mode: 0o755 });
    Object.assign(harness.context, { env: { PATH: harness.dir } });
    await harness.run('doctor');
    expect(harness.stdout.text()).toContain('! docker-client: not checked: docker --version exited with code 3');
    expect(harness.stdout.text()).toContain('! git: git not found on the PATH');
  });

  it('conforms to its schema with -o json', async () => {
    const facts = anEngine({ rootless: true, host: aHost({ inotify: null }) });
    const harness = await createCliHarness({ hostPreflight: async () => anExam({ answers: true, facts }) });
    expect(await harness.run('doctor', '-o', 'json')).toBe(0);
    const report = doctorReportSchema.parse(JSON.parse(harness.stdout.text()));
    expect(report.level).toBe('warning');
    expect(report.findings.find(({ check }) => check === 'rootless')).toMatchObject({
      level: 'warning',
      cluster: null,
    });
  });

  /** After a change: `npm run docs`. */
  it('has an up-to-date schema in the repository', async () => {
    const harness = await createCliHarness();
    expect(await harness.run('schema', 'doctor')).toBe(0);
    await expect(harness.stdout.text()).toMatchFileSnapshot('../../../manifests/schema/doctorreport.v1alpha1.json');
  });

  it('needs no engine for clusters that are not local', async () => {
    const harness = await createCliHarness(); // one that is asked for an exam rejects
    await put(harness.dir, 'a.yaml', document('a', 'simulated'));
    expect(await harness.run('doctor', 'a.yaml')).toBe(0);
    expect(harness.stdout.text()).toContain('✓ engine: no cluster here needs a Docker engine\n');
  });

  it('starts a test node for each distinct node configuration, and names the spec of each finding', async () => {
    const exam = anExam();
    const harness = await createCliHarness({ hostPreflight: async () => exam });
    await put(harness.dir, 'c/a.yaml', document('a', 'local', { publish: ['8080:80'] }));
    await put(harness.dir, 'c/b.yaml', document('b', 'local', { publish: ['8080:80'] }));
    await put(harness.dir, 'c/d.yaml', document('d', 'local', { image: 'other:1' }));
    expect(await harness.run('doctor', 'c')).toBe(1);
    expect(exam.tried).toEqual(['docker:28-dind', 'other:1']);
    expect(harness.stdout.text()).toContain('✗ ports (a): port 8080 is already used by the spec of b');
  });

  it('exits 2 on an invalid file, without running any checks', async () => {
    const harness = await createCliHarness();
    await put(harness.dir, 'a.yaml', 'kind: ClusterSpec\n');
    expect(await harness.run('doctor', 'a.yaml')).toBe(2);
    expect(harness.stderr.text()).toMatch(/^a\.yaml:1:1: /);
    expect(harness.stdout.text()).toBe('');
  });

  it('reports the actual state of the directories', async () => {
    const harness = await createCliHarness({ hostPreflight: async () => anExam() });
    await put(harness.dir, 'status/x.json', '{}');
    await harness.run('doctor', '--state', '/proc/nowhere');
    const { text } = harness.stdout;
    expect(text()).toContain(`✓ directories: status: ${harness.dir}/status\n`);
    expect(text()).toContain(`✓ directories: specs: ${harness.dir}/clusters (not created yet)\n`);
    expect(text().replaceAll(/\s+/g, ' ')).toContain('state: /proc/nowhere (not created yet)');
  });
});

describe('skep doctor with several servers', () => {
  it('checks whether they can form a swarm', async () => {
    const asked: unknown[] = [];
    const preflightServers = async (...all: readonly unknown[]) => {
      asked.push(all[0]);
      return [{ ssh: 'b', error: 'there is not installed', engine: null }];
    };
    const harness = await createCliHarness({
      provider: async () => ({ preflightServers, close: async () => {} }) as unknown as Provider,
    });
    expect(await harness.run('doctor', 'root@a', 'b', 'b')).toBe(1);
    expect(asked).toEqual([['root@a', 'b']]);
    expect(harness.stdout.text()).toMatch(
      /^✗ host: b: there is not installed\n {4}→ fix access until this command succeeds: ssh b docker version/,
    );
  });

  it('refuses a mix of servers and files', async () => {
    const harness = await createCliHarness();
    expect(await harness.run('doctor', 'root@a', 'clusters/b.yaml')).toBe(2);
    expect(harness.stderr.text()).toContain('clusters/b.yaml is not an SSH destination');
  });
});

describe('skep doctor with a swarm', () => {
  const asked: unknown[] = [];
  const provider = (seen = aSwarmInspection()) => ({
    provider: async () =>
      ({
        inspectSwarm: async (request: unknown) => {
          asked.push(request);
          return ok(seen);
        },
        close: async () => {},
      }) as unknown as Provider,
  });

  it('connects through an SSH destination, and needs no spec or local engine', async () => {
    const harness = await createCliHarness({
      ...provider(),
      hostPreflight: () => Promise.reject(new Error('not to be asked')),
    });
    expect(await harness.run('doctor', 'root@192.0.2.1', '-i', 'key', '-J', 'bastion')).toBe(0);
    const ssh = { user: null, identityFile: `${harness.dir}/key`, config: null, jump: 'bastion' };
    expect(asked.at(-1)).toEqual({ destination: 'root@192.0.2.1', ssh });
    expect(harness.stdout.text()).toMatch(/^root@192\.0\.2\.1: 5 servers, 3 managers\. .* nothing was changed\.\n\n✓ /);
    expect(harness.stdout.text()).toMatch(
      /No problems found\.\nTo manage this swarm \(asks first\): {2}skep adopt root@m1 --name prod/,
    );
  });

  it('names a node that is a single point of failure, and still exits 0', async () => {
    const { swarm } = aSwarmInspection();
    const services = [aService('db', { localData: ['pg'], constraints: ['node.hostname==w1'] })];
    const tasks = [aTask('db', idOf('w1'))];
    const harness = await createCliHarness(provider(aSwarmInspection({ swarm: { ...swarm, services, tasks } })));
    expect(await harness.run('doctor', 'm1')).toBe(0);
    expect(harness.stdout.text()).toContain('w1 is a single point of failure for db');
  });

  it('shows each problem with its symptom and remediation, and exits 1', async () => {
    const entries = [{ network: SHOP, address: '10.0.1.10', server: idOf('w1'), via: '192.0.2.4' }];
    const lost = entries.map((entry) => ({ ...entry, is: 'no-way', namespace: '1-shop0' }) as const);
    const networks = someNetworks(['m1', 'm2', 'm3', 'w1', 'w2'], ['w1']);
    const names = [{ network: SHOP, name: 'api', tasks: 1, found: 0 }];
    const findings = askedAll(['m1', 'm2', 'm3', 'w1', 'w2'], undefined, { m1: { entries: lost }, m2: { names } });
    const harness = await createCliHarness(
      provider(aSwarmInspection({ networks, faults: detectNetworkFaults(findings, networks) })),
    );
    expect(await harness.run('doctor', 'm1')).toBe(1);
    await expect(harness.stdout.text()).toMatchFileSnapshot('../render/doctor-swarm.txt');
  });

  it('conforms to its schema with -o json', async () => {
    const members = aSwarmInspection().swarm.members.slice(1);
    const harness = await createCliHarness(
      provider(aSwarmInspection({ swarm: { ...aSwarmInspection().swarm, members } })),
    );
    expect(await harness.run('doctor', 'root@m2', '-o', 'json')).toBe(0);
    const report = doctorReportSchema.parse(JSON.parse(harness.stdout.text()));
    expect(report.findings[0]).toMatchObject({
      check: 'quorum',
      cluster: null,
      cure: expect.stringContaining('docker node'),
    });
  });

  it('checks the swarm that this host manages through the local engine, and starts no test node', async () => {
    const exam = anExam({ answers: true, facts: anEngine({ swarm: { nodes: 5 } }) });
    const harness = await createCliHarness({ ...provider(), hostPreflight: async () => exam });
    expect(await harness.run('doctor')).toBe(0);
    expect(asked.at(-1)).toMatchObject({ destination: 'localhost', socket: '/var/run/docker.sock' });
    expect(exam.tried).toEqual([]);
    expect(harness.stdout.text()).toMatch(/^This swarm: 5 servers/);
    expect(harness.stdout.text()).toContain('\nLocal clusters on this host:\n\n! engine: ');
  });

  it('accepts a cluster name, and points to what skep is doing about the problem', async () => {
    const { swarm } = aSwarmInspection();
    const seen = aSwarmInspection({ swarm: { ...swarm, members: swarm.members.slice(1) } });
    const harness = await createCliHarness(provider(seen));
    const hosts = { machines: [{ name: 'm1', ssh: 'm1', pool: 'managers' }] };
    const spec = { provider: 'hosts', managers: { count: 1 }, hosts };
    const shop = { apiVersion: 'skep/v1alpha1', kind: 'ClusterSpec', metadata: { name: 'shop' }, spec };
    await put(harness.dir, 'clusters/shop.yaml', JSON.stringify(shop));
    expect(await harness.run('doctor', 'shop')).toBe(0);
    expect(asked.at(-1)).toMatchObject({ spec: { metadata: { name: 'shop' } } });
    expect(harness.stdout.text()).toMatch(/^shop: 4 servers, 2 managers/);
    expect(harness.stdout.text()).toContain('To see what skep is doing:  skep explain shop\n');
    expect(harness.stdout.text()).not.toContain('node promote');
  });

  it('lists what it looked for when the argument matches nothing', async () => {
    const harness = await createCliHarness();
    expect(await harness.run('doctor', 'nothing.yaml')).toBe(2);
    expect(harness.stderr.text()).toContain('nothing.yaml: no such file or directory');
  });
});
