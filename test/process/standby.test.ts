import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import {
  type ControllerProcess,
  createWorkspace,
  startProgram,
  type Workspace,
} from '../support/real-cluster/controller-process.ts';

const program = fileURLToPath(new URL('../../bin/skep.js', import.meta.url));
const document = stringify({
  apiVersion: 'skep/v1alpha1',
  kind: 'ClusterSpec',
  metadata: { name: 'sim' },
  spec: {
    provider: 'simulated',
    managers: { count: 1 },
    workers: [{ name: 'web', count: 2 }],
    simulated: { bootTime: '200ms' },
  },
});

/** With the shipped numbers: the lease lasts 12 s. How soon each of its steps comes is tested in virtual time. */
describe('a second skep run on the same directories', () => {
  let workspace: Workspace;
  let running: ControllerProcess[];
  const start = (...more: string[]): ControllerProcess => {
    const one = startProgram(program, workspace, ['run', '--log-format', 'json', ...more], {
      DOCKER_HOST: 'unix:///nonexistent.sock',
    });
    running.push(one);
    return one;
  };
  const leads = (one: ControllerProcess): boolean => one.log().includes('SKP401');
  const until = async (what: string, limitMs: number, check: () => boolean): Promise<number> => {
    const began = Date.now();
    while (!check()) {
      if (Date.now() - began > limitMs) throw new Error(`not within ${limitMs} ms: ${what}`);
      await sleep(20);
    }
    return Date.now() - began;
  };

  beforeEach(async () => {
    workspace = await createWorkspace();
    running = [];
    await workspace.commit('sim.yaml', document);
  });
  afterEach(async () => {
    await Promise.all(running.map((one) => one.kill()));
    await workspace.remove();
  });

  it('waits on standby, takes over after a crash, and continues to manage the same cluster', async () => {
    const first = start();
    await workspace.untilPhase('sim', 'Ready');
    const second = start();
    await until('it stands by', 60_000, () => second.log().includes('SKP402'));
    await sleep(3_000);
    expect(leads(second)).toBe(false);
    const world = await readFile(join(workspace.state, 'worlds', 'sim.json'), 'utf8');
    await first.kill();
    await until('it takes over', 60_000, () => leads(second));
    await workspace.commit('sim.yaml', document.replace('count: 2', 'count: 3'));
    await workspace.until(
      'sim',
      'Ready with 4 nodes',
      (f) => f.status.phase === 'Ready' && f.status.nodes.length === 4,
    );
    const names = [...world.matchAll(/"sim-web-\w{4}"/g)].map(([name]) => name);
    const after = await readFile(join(workspace.state, 'worlds', 'sim.json'), 'utf8');
    expect(names.every((name) => after.includes(name))).toBe(true);
    expect((await workspace.statusOf('sim'))?.status.controller?.term).toBe(2);
  });

  it('takes over before the lease expires when the first one exits', async () => {
    const first = start();
    await workspace.untilPhase('sim', 'Ready');
    const second = start();
    await until('it stands by', 60_000, () => second.log().includes('SKP402'));
    expect(await first.stop()).toBe(0);
    expect(await until('it takes over', 60_000, () => leads(second))).toBeLessThan(11_000);
  });

  it('exits with 1 when it was started with --once and is stopped before it has reconciled', async () => {
    start();
    await workspace.untilPhase('sim', 'Ready');
    const once = start('--once');
    await until('it stands by', 60_000, () => once.log().includes('SKP402'));
    expect(await once.stop()).toBe(1);
    expect(once.log()).toContain('Interrupted before all clusters were reconciled.');
  });
});
