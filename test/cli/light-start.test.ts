import { readFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';

/** What a command loads only when it needs it: each takes tens of milliseconds. */
const HEAVY = ['yaml', 'zod', 'better-sqlite3', 'dockerode', 'pino', 'chokidar'];

/** Packages and files that `file` loads at once, types left out. */
async function loadedBy(file: string, seen = new Set<string>()): Promise<Set<string>> {
  if (seen.has(file)) return seen;
  seen.add(file);
  const text = await readFile(file, 'utf8');
  for (const [, what = '', from = ''] of text.matchAll(/^(?:import|export) ([^;]*?) from '([^']+)';$/gms)) {
    const isTypes = what.startsWith('type ') || /^\{(\s*type [^,}]+,?)+\s*\}$/.test(what);
    if (isTypes) continue;
    if (from.startsWith('.')) await loadedBy(resolve(dirname(file), from), seen);
    else seen.add(from);
  }
  return seen;
}

describe('CLI startup', () => {
  it('loads no heavy modules', async () => {
    const loaded = await loadedBy(fileURLToPath(new URL('../../src/cli/run-cli.ts', import.meta.url)));
    expect(loaded).toContain('commander');
    expect([...loaded].filter((name) => HEAVY.includes(name))).toEqual([]);
  });

  it('loads neither the planner nor the wait before the build of skep deploy', async () => {
    const loaded = await loadedBy(fileURLToPath(new URL('../../src/cli/deploy/deploy.ts', import.meta.url)));
    const unwanted = /plan-cluster|wait-for|describe-plan|inspect-project|^dockerode$/;
    expect([...loaded].filter((name) => unwanted.test(name))).toEqual([]);
  });

  it('starts the SSH login of skep exec before it loads dockerode', async () => {
    const loaded = new Set<string>();
    for (const file of ['cli/swarm/open-cluster', 'operations/containers/log-in-early', 'providers/hosts/connector'])
      await loadedBy(fileURLToPath(new URL(`../../src/${file}.ts`, import.meta.url)), loaded);
    expect(loaded).not.toContain('dockerode');
  });

  it('loads neither other commands nor the whole provider for skep exec on your own servers', async () => {
    const loaded = new Set<string>();
    for (const file of [
      'main',
      'cli/run-exec',
      'cli/swarm/open-cluster',
      'operations/containers/find-task',
      'providers/hosts/connector',
    ])
      await loadedBy(fileURLToPath(new URL(`../../src/${file}.ts`, import.meta.url)), loaded);
    const unwanted = /cli\/commands\/(?!exec)|providers\/swarm\/|cluster-spec\/schema|^yaml$/;
    expect([...loaded].filter((name) => unwanted.test(name))).toEqual([]);
  });
});
