import { mkdtemp, readFile, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { StatusFile } from '../../src/model/status/status.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { SERVICE_IMAGE } from '../support/engine/real-engine.ts';
import { startSkep } from '../support/real-cluster/controller-process.ts';
import { now, type RealCluster, SHORT_HEALTH, startRealCluster } from '../support/real-cluster/real-cluster.ts';
import { removeFolder } from '../support/remove-folder.ts';

/**
 * Managers are lost for good, and the operator brings the swarm back. The tests follow each other on one cluster: three
 * managers and a worker, on which a service runs all the while. Its root certificate was rotated, and autolock is on.
 */
describe('a swarm whose managers are lost', { timeout: 1_200_000 }, () => {
  let c: RealCluster;
  let dir = '';
  let swarm = '';
  let worker = '';
  /** Containers of the service on the worker, by id: the same ones mean that nobody touched them. */
  let running = '';

  const key = () => join(dir, 'key');
  const unlockKey = () => ['--unlock-key-file', join(dir, 'unlock-key')];
  const file = () => join(dir, 'rec.skepbackup');
  const skep = async (...args: string[]): Promise<{ code: number | string; said: string }> => {
    const run = startSkep(c.workspace, args, { DOCKER_HOST: c.engine.dockerHost });
    const code = await run.ended;
    expect(run.log()).not.toMatch(/SWMTKN|SWMKEY|PRIVATE KEY/);
    return { code, said: run.log() };
  };
  /** As the operator does wherever an engine was started again. */
  const unlockAll = async (): Promise<void> => {
    const unlock = `echo ${await c.swarm('swarm', 'unlock-key', '-q')} | docker swarm unlock`;
    for (const id of await c.nodes()) {
      const state = await c.engine.inNode(id, 'info', '-f', '{{.Swarm.LocalNodeState}}');
      if (state === 'locked') await c.engine.docker('exec', id, 'sh', '-c', unlock);
    }
  };
  const tasks = () => c.engine.inNode(worker, 'ps', '-q', '--no-trunc', '--filter', 'name=kept');
  /** All at once, as far as skep can see: of managers lost one after the other the first are rightly replaced. */
  const lose = async (...managers: readonly string[]): Promise<void> => {
    await c.controller.stop();
    await c.engine.docker('rm', '-f', '-v', ...managers);
    c.restart();
  };
  const quorumLost = () => c.until('QuorumLost', (f) => f.status.holds.some((h) => h.reason === 'QuorumLost'));
  const sameSwarm = async (): Promise<void> => {
    expect(await c.swarmId()).toBe(swarm);
    expect(await c.swarm('service', 'ls', '--format', '{{.Name}} {{.Replicas}}')).toBe('kept 2/2');
    expect(await c.swarm('secret', 'ls', '--format', '{{.Name}}')).toBe('planted');
    expect(await c.nodes('web')).toEqual([worker]);
    expect(await tasks()).toBe(running);
  };

  beforeAll(async () => {
    // A worker that lost all managers tries them one after the other, which takes about half a minute. A new leader
    // calls it Down after six heartbeats (swarmkit, dispatcher/nodes.go), and then the swarm itself makes its tasks anew.
    const health = { ...SHORT_HEALTH, unhealthyAfter: '90s' };
    const swarmOptions = { dispatcherHeartbeat: '10s' };
    const workers = { web: { count: 1, nodeLabels: { tier: 'web' } } };
    c = await startRealCluster('rec', 5, { managers: 3, workers, spec: { health, swarm: swarmOptions } });
    dir = await mkdtemp(join(tmpdir(), 'skep-key-'));
    await writeFile(key(), 'c0ffee00'.repeat(8));
    swarm = await c.swarmId();
    worker = await c.node('web');
    const onWorker = ['--constraint', 'node.labels.tier==web', '--replicas', '2'];
    await c.swarm('service', 'create', '--no-resolve-image', '--quiet', '--name', 'kept', ...onWorker, SERVICE_IMAGE);
    const manager = await c.node('managers');
    await c.engine.docker('exec', manager, 'sh', '-c', 'echo planted | docker secret create planted -');
    running = await tasks();
    expect(running.split('\n')).toHaveLength(2);
    await c.swarm('swarm', 'ca', '--rotate', '--quiet');
    await writeFile(join(dir, 'unlock-key'), await c.swarm('swarm', 'update', '--autolock=true'));
    await c.until('autolock is noticed', (f) => f.status.notices?.some((n) => n.kind === 'Autolock') === true);
  });
  afterAll(async () => {
    await c?.down();
    if (dir) await removeFolder(dir);
  });

  it('is left alone while it is reachable', async () => {
    const { code, said } = await skep('recover', 'rec', '--yes-i-know', 'rec');
    expect([code, said]).toEqual([1, expect.stringContaining('there is nothing to recover')]);
  });

  it('is not recovered while an old manager may come back', async () => {
    const [first = '', second = ''] = await c.nodes('managers');
    await c.controller.stop();
    // One more in raft: with two of four left nobody leads, and one of them is only to come along.
    await c.swarm('node', 'promote', worker);
    const reached = () => c.engine.inNode(worker, 'node', 'inspect', 'self', '-f', '{{.ManagerStatus.Reachability}}');
    await eventually('it is in raft', 30_000, async () => (await reached().catch(() => '')) === 'reachable');
    await c.engine.docker('rm', '-f', '-v', first);
    await c.engine.docker('pause', second);
    c.restart();
    await c.until('held', (f) => f.status.holds.length > 0);
    const nodes = await c.nodes();
    const { code, said } = await skep('recover', 'rec', ...unlockKey(), '--yes-i-know', 'rec');
    expect([code, said]).toEqual([1, expect.stringContaining(`${second} is running, but its engine is unreachable`)]);
    expect(await c.nodes()).toEqual(nodes);
    expect(c.controller.log()).not.toContain('force-new-cluster');
  });

  it('recovers from the last of three managers and heals, without other changes', async () => {
    const managers = await c.nodes('managers');
    const survivor = managers.at(-1) ?? '';
    await lose(...managers.slice(0, -1));
    await quorumLost();
    // Right after the loss its engine is busy with an election, and skep says to wait half a minute.
    const untold = async () => (await skep('recover', 'rec', ...unlockKey())).said;
    await expect.poll(untold, { interval: 5_000 }).toContain('Nothing was done');
    const locked = await skep('recover', 'rec', '--yes-i-know', 'rec');
    expect([locked.code, locked.said]).toEqual([1, expect.stringContaining('Provide the unlock key')]);
    expect(await c.engine.inNode(survivor, 'info', '-f', '{{.Swarm.LocalNodeState}}')).toBe('active');
    const since = now();
    const { code, said } = await skep('recover', 'rec', ...unlockKey(), '--yes-i-know', 'rec');
    expect(said).toContain(`${survivor} becomes the only manager of swarm ${swarm}`);
    expect(said).toContain(`${worker} joins the recovered swarm`);
    expect(code).toBe(0);
    const isLocked = (f: StatusFile): boolean => f.status.holds.some((h) => h.reason === 'Locked');
    await c.until('one waits for its key, or all are well', (f) => isLocked(f) || f.status.phase === 'Ready');
    await unlockAll();
    await c.untilReady(4, since);
    expect(await c.nodes('managers')).toContain(survivor);
    await sameSwarm();
    expect(await readFile(join(dir, 'unlock-key'), 'utf8')).toContain(await c.swarm('swarm', 'unlock-key', '-q'));
  });

  it('is backed up from a follower, which remains the same node', async () => {
    const nodes = await c.nodes();
    const leader = (await c.members()).find((m) => m.manager === 'leader')?.hostname;
    const { code, said } = await skep('backup', 'rec', '--key-file', key(), '-o', file());
    expect(said).toContain(file());
    expect(code).toBe(0);
    expect((await stat(file())).mode & 0o777).toBe(0o600);
    await unlockAll();
    await c.untilReady(4);
    expect(await c.nodes()).toEqual(nodes);
    expect((await c.members()).find((m) => m.manager === 'leader')?.hostname).toBe(leader);
    await sameSwarm();
  });

  it('is restored from the backup after all managers are lost', async () => {
    await lose(...(await c.nodes('managers')));
    await quorumLost();
    const since = now();
    const from = ['--from', file(), '--key-file', key()];
    const locked = await skep('recover', 'rec', ...from, '--yes-i-know', 'rec');
    expect([locked.code, locked.said]).toEqual([1, expect.stringContaining('Provide the unlock key')]);
    const { code, said } = await skep('recover', 'rec', ...from, ...unlockKey(), '--yes-i-know', 'rec');
    expect(said).toContain('the swarm is recovered');
    expect(code).toBe(0);
    await c.untilReady(4, since);
    await sameSwarm();
  });

  it('is abandoned for a new swarm with the remaining worker after all managers are lost', async () => {
    await lose(...(await c.nodes('managers')));
    await quorumLost();
    const since = now();
    const { code, said } = await skep('recover', 'rec', '--start-over', '--yes-i-know', 'rec');
    expect(said).toContain('skep is creating a new one');
    expect(code).toBe(0);
    await c.untilReady(4, since);
    expect(await c.swarmId()).not.toBe(swarm);
    expect(await c.nodes('web')).toEqual([worker]);
    expect(await c.swarm('service', 'ls', '-q')).toBe('');
    expect(await tasks()).toBe('');
  });
});
