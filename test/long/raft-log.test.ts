import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { get } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { systemClock } from '../../src/base/clock.ts';
import { createEngine } from '../../src/docker/engine.ts';
import { eventually, membersOf } from '../support/engine/docker-oracle.ts';
import { NODE_IMAGES, type RealEngine, startEngine } from '../support/engine/real-engine.ts';
import { type Hosts, startHosts } from '../support/hosts/hosts.ts';
import {
  createWorkspace,
  launcher,
  startController,
  startSkep,
  type Workspace,
} from '../support/real-cluster/controller-process.ts';
import { buildRelease } from '../support/released-source.ts';
import { removeFolder } from '../support/remove-folder.ts';

/**
 * dockerd's memory while a config as large as a cluster record is rewritten. Controllers set the Raft settings. The other tests run
 * during the ten minutes between the first test and the last.
 */

/** The record of about ten projects. */
const RECORD_BYTES = 150_000;
const WRITES = 3_000;
const MAX_GROWTH_MB = 200;
const RECOVERY_MS = 600_000;
const LIMIT_MS = 180_000;
/** `SnapshotInterval` and `LogEntriesForSlowFollowers`. */
const SETTINGS = { docker: '10000 500', oneManager: '200 20', severalManagers: '500 500' };

const { signal } = new AbortController();
const workspaces: Workspace[] = [];
const tunnels: ChildProcess[] = [];
let outer: RealEngine;
let hosts: Hosts;
let release: ReturnType<typeof buildRelease>;
let revision = 0;

const settingsOn = (server: string): Promise<string> =>
  hosts.docker(
    server,
    'info',
    '-f',
    '{{with .Swarm.Cluster.Spec.Raft}}{{.SnapshotInterval}} {{.LogEntriesForSlowFollowers}}{{end}}',
  );

async function newWorkspace(): Promise<Workspace> {
  const workspace = await createWorkspace();
  workspaces.push(workspace);
  return workspace;
}

/** Runs a controller until the swarm of these managers is Ready and has the settings. An annotation gives the record its size. */
async function reconcile(
  workspace: Workspace,
  managers: readonly string[],
  settings: string,
  { swarm = {}, program = launcher } = {},
): Promise<void> {
  const machines = managers.map((name) => ({ name, ssh: hosts.addressOf(name), pool: 'managers' }));
  const document = {
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterSpec',
    metadata: { name: 'prod', annotations: { padding: 'x'.repeat(RECORD_BYTES) } },
    spec: {
      provider: 'hosts',
      managers: { count: managers.length },
      swarm,
      hosts: { ssh: { config: hosts.sshConfig }, machines },
    },
  };
  await workspace.commit('prod.yaml', stringify(document));
  const controller = startController(workspace, outer.dockerHost, {}, [], program);
  const [first = ''] = managers;
  try {
    await eventually(`the settings are ${settings}`, LIMIT_MS, async () => (await settingsOn(first)) === settings);
    await eventually('all managers have joined', LIMIT_MS, async () => {
      const members = await membersOf(outer, first);
      return members.filter(({ manager }) => /leader|^reachable/i.test(manager)).length === managers.length;
    });
    await workspace.untilPhase('prod', 'Ready', LIMIT_MS);
  } catch (error) {
    console.log(controller.log().slice(-10_000));
    throw error;
  } finally {
    await controller.stop();
  }
}

async function residentMegabytes(server: string, field = 'VmRSS'): Promise<number> {
  const line = await hosts.on(server, 'grep', field, '/proc/1/status');
  return Math.round((Number(/\d+/.exec(line)?.[0]) * 1_024) / 1e6);
}

/** Creates the config on a manager, and forwards that manager's socket. */
async function openManager(server: string) {
  const socketPath = join((await newWorkspace()).specs, 'docker.sock');
  const flags = ['-N', '-F', hosts.sshConfig, '-oStrictHostKeyChecking=no', '-oUserKnownHostsFile=/dev/null'];
  tunnels.push(
    spawn('ssh', [...flags, '-L', `${socketPath}:/var/run/docker.sock`, hosts.addressOf(server)], { stdio: 'ignore' }),
  );
  const engine = createEngine({
    clock: systemClock,
    poolSize: 1,
    limitMs: 60_000,
    connect: async () => connect(socketPath),
  });
  await eventually('the socket is forwarded', 60_000, () => engine.call({ method: 'GET', path: '/version' }, signal));
  await engine.call({ method: 'POST', path: '/configs/create', body: { Name: 'record', Data: 'eA==' } }, signal);
  return {
    async write(times: number, bytes = RECORD_BYTES): Promise<void> {
      for (let n = 0; n < times; n += 1) {
        const { ID, Version, Spec } = await engine.call<{ ID: string; Version: { Index: number }; Spec: object }>(
          { method: 'GET', path: '/configs/record' },
          signal,
        );
        const body = { ...Spec, Labels: { revision: String(++revision), record: 'x'.repeat(bytes) } };
        await engine.call(
          { method: 'POST', path: `/configs/${ID}/update`, query: { version: Version.Index }, body },
          signal,
        );
      }
    },
    /** Prints the memory in MB. Reading the live heap collects garbage, so the resident size is read first. */
    async measure(when: string) {
      const [resident, peak] = [await residentMegabytes(server), await residentMegabytes(server, 'VmHWM')];
      const [profile] = await once(get({ socketPath, path: '/debug/pprof/heap?gc=1&debug=1' }), 'response');
      const heap = Math.round(Number(/# HeapAlloc = (\d+)/.exec(await text(profile))?.[1]) / 1e6);
      console.log(`${server}, ${when}: ${resident} MB resident, at most ${peak} MB so far, live heap ${heap} MB`);
      return { resident, peak, heap };
    },
  };
}

beforeAll(async () => {
  release = buildRelease('73b0cb9f');
  outer = await startEngine('raft-log');
  hosts = await startHosts(outer, ['aged', 'unmanaged', 'm1', 'm2', 'm3'], { image: NODE_IMAGES.newest, subnet: 1 });
});
afterAll(async () => {
  for (const tunnel of tunnels) tunnel.kill();
  for (const workspace of workspaces) await workspace.remove();
  await hosts?.remove();
  await outer?.down();
  if (release) await removeFolder(release.directory);
});

describe('the Raft log', () => {
  type Manager = Awaited<ReturnType<typeof openManager>>;
  let aged: { readonly manager: Manager; readonly residentAtStart: number; readonly loweredAt: number };
  let workspace: Workspace;

  it('holds every write on a swarm of skep 0.11, until the upgraded controller lowers the settings', async () => {
    const upgraded = await newWorkspace();
    await reconcile(upgraded, ['aged'], SETTINGS.docker, { program: join(release.directory, 'bin/skep.js') });
    const manager = await openManager('aged');
    const start = await manager.measure('at the start');
    await manager.write(WRITES);
    const { resident } = await manager.measure(`after ${WRITES} writes with Docker's defaults`);
    expect(resident - start.resident).toBeGreaterThan(2 * MAX_GROWTH_MB);
    expect(await settingsOn('aged')).toBe(SETTINGS.docker);
    await reconcile(upgraded, ['aged'], SETTINGS.oneManager);
    aged = { manager, residentAtStart: start.resident, loweredAt: Date.now() };
  });

  it('stays short on a new swarm, also after a restart', async () => {
    workspace = await newWorkspace();
    await reconcile(workspace, ['m1'], SETTINGS.oneManager);
    const manager = await openManager('m1');
    const start = await manager.measure('at the start');
    await manager.write(WRITES);
    const { peak } = await manager.measure(`after ${WRITES} writes`);
    expect.soft(peak - start.resident).toBeLessThan(MAX_GROWTH_MB);
    await outer.docker('restart', 'm1');
    await eventually('m1 is back', LIMIT_MS, () => hosts.docker('m1', 'config', 'rm', 'record'));
    const restarted = await residentMegabytes('m1', 'VmHWM');
    console.log(`m1, after a restart: at most ${restarted} MB resident`);
    expect(restarted - start.resident).toBeLessThan(MAX_GROWTH_MB);
  });

  it('is extended for three managers, and one that was off during a snapshot catches up', async () => {
    await reconcile(workspace, ['m1', 'm2', 'm3'], SETTINGS.severalManagers);
    const manager = await openManager('m1');
    /** A snapshot's name is its Raft term and index, in hexadecimal. */
    const snapshotIndexOn = async (server: string): Promise<number> => {
      const names = await hosts.on(server, 'ls', '/var/lib/docker/swarm/raft/snap-v3-encrypted');
      return Math.max(0, ...(names.match(/\w+(?=\.snap$)/gm) ?? []).map((index) => Number.parseInt(index, 16)));
    };
    await outer.docker('kill', 'm3');
    await manager.write(1);
    const missed = Number(await hosts.docker('m1', 'config', 'inspect', '-f', '{{.Version.Index}}', 'record'));
    await manager.write(1_100, 10);
    // The leader retains only 500 entries before its snapshot, so m3 needs the whole state.
    expect(await snapshotIndexOn('m1')).toBeGreaterThan(missed + 500);
    const startedAt = Date.now();
    await outer.docker('start', 'm3');
    await eventually('m3 has the state', LIMIT_MS, async () => (await snapshotIndexOn('m3')) > missed + 500);
    console.log(`m3 had the state ${Math.round((Date.now() - startedAt) / 1_000)} s after its start`);
    // Without m2, a write succeeds only if m3 has all earlier ones.
    await outer.docker('kill', 'm2');
    await eventually('m1 and m3 commit a write', LIMIT_MS, () => manager.write(1).then(() => true));
  });

  it('is compacted by the command of the troubleshooting page', async () => {
    await hosts.docker('unmanaged', 'swarm', 'init');
    const manager = await openManager('unmanaged');
    await manager.write(1_000);
    expect((await manager.measure('after 1000 writes')).heap).toBeGreaterThan(150);
    await hosts.docker('unmanaged', 'swarm', 'update', '--snapshot-interval', '500');
    await manager.write(5);
    await eventually(
      'the log is compacted',
      20_000,
      async () => (await manager.measure('after the command')).heap < 120,
    );
  });

  it('is shortened on an adopted swarm, but not by the adoption itself', async () => {
    const adopted = await newWorkspace();
    const before = await settingsOn('unmanaged');
    const flags = ['-F', hosts.sshConfig, '--name', 'prod', '--yes-i-know', 'prod'];
    const adoption = startSkep(adopted, ['adopt', hosts.addressOf('unmanaged'), ...flags]);
    expect(await adoption.ended, adoption.log()).toBe(0);
    expect(await settingsOn('unmanaged')).toBe(before);
    // Docker's default address pool differs from skep's, and cannot be changed.
    await reconcile(adopted, ['unmanaged'], SETTINGS.oneManager, { swarm: { addressPools: ['10.0.0.0/8'] } });
  });

  it('returns the memory of the aged swarm within ten minutes', { timeout: 2 * RECOVERY_MS }, async () => {
    await sleep(Math.max(0, aged.loweredAt + RECOVERY_MS - Date.now()));
    const minutes = ((Date.now() - aged.loweredAt) / 60_000).toFixed(1);
    const { resident } = await aged.manager.measure(`${minutes} minutes after the settings changed`);
    expect(resident - aged.residentAtStart).toBeLessThan(MAX_GROWTH_MB);
  });
});
