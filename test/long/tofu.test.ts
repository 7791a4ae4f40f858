import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { tellOfSoldOut, tellOfTofu } from '../programs/tofu/story.ts';
import { creation, deletion, layModule, type TofuModule } from '../support/cloud/tofu-module.ts';
import { type RealEngine, startEngine } from '../support/engine/real-engine.ts';

/** A kill -9 each. */
const ROUNDS = Number(process.env.SKEP_TEST_TOFU_ROUNDS ?? 20);

/**
 * Needs `tofu` in the PATH, and its provider kreuzwerker/docker 4.2: from the registry, or from where the file in
 * TF_CLI_CONFIG_FILE says.
 */
describe('the tofu plugin with a real OpenTofu', { timeout: 600_000 }, () => {
  let engine: RealEngine;
  let real: { command: string; env: Record<string, string> };
  beforeAll(async () => {
    engine = await startEngine('tofu', ['--images', 'service']);
    const command = execFileSync('/bin/sh', ['-c', 'command -v tofu'], { encoding: 'utf8' }).trim();
    const { TF_CLI_CONFIG_FILE = '' } = process.env;
    real = { command, env: { DOCKER_HOST: engine.dockerHost, ...(TF_CLI_CONFIG_FILE && { TF_CLI_CONFIG_FILE }) } };
  });
  afterAll(() => engine?.down());

  const isRecording = process.env.SKEP_TEST_RECORD === '1';
  tellOfTofu((tape) => layModule(isRecording ? tape : null, real));
  tellOfSoldOut((tape, module) => layModule(isRecording ? tape : null, real, module));

  const containers = async (): Promise<readonly string[]> =>
    (await engine.docker('ps', '-a', '--no-trunc', '--filter', 'label=skep-owner', '--format', '{{.ID}} {{.Names}}'))
      .split('\n')
      .filter(Boolean);
  /** Returns in the middle of an apply: the container is there, and OpenTofu does not know it yet. */
  async function untilMade(count: number, more = {}): Promise<void> {
    const filters = { label: ['skep-owner'], ...more };
    for (const end = Date.now() + 120_000; Date.now() < end;)
      if ((await engine.ask<readonly unknown[]>('/containers/json?all=1', filters)).length === count) return;
    throw new Error('no container came');
  }
  const listed = async (module: TofuModule) =>
    ((await module.ask({ do: 'list' })) as { machines: readonly { id: string; name: string }[] }).machines;
  async function expectAsListed(module: TofuModule, names: readonly string[]): Promise<void> {
    const machines = await listed(module);
    expect(machines.map(({ name }) => name).sort()).toEqual([...names].sort());
    expect(machines.map(({ id, name }) => `${id} ${name}`).sort()).toEqual([...(await containers())].sort());
  }
  /** What is in the state. There may be none yet. */
  const known = (module: TofuModule): Promise<string> => module.byHand('state', 'list').catch(() => '');
  async function clear(module: TofuModule): Promise<void> {
    await Promise.all((await listed(module)).map(({ id, name }) => module.ask(deletion(name, id))));
    expect(await containers()).toEqual([]);
    expect(await known(module)).not.toContain('docker_container.machine');
  }

  it('creates concurrently requested machines in one run, and deletes them in one run', async () => {
    const module = layModule(null, real);
    await listed(module);
    const names = ['one', 'two', 'three'];
    const started = Date.now();
    const made = await Promise.all(names.map((name) => module.ask(creation(name))));
    console.log(`three machines at once: ${Date.now() - started} ms`);
    expect(made).toEqual(names.map(() => ({ id: expect.any(String) })));
    await expectAsListed(module, names);
    await clear(module);
  });

  it('has exactly one machine after OpenTofu is killed at any point and the request is retried', async () => {
    const module = layModule(null, real);
    await listed(module);
    const moments = { before: 0, between: 0, after: 0 };
    for (let round = 0; round < ROUNDS; round++) {
      const name = `m${round}`;
      const run = module.start(creation(name));
      if (round % 2 === 0) await untilMade(1);
      else await new Promise((resolve) => setTimeout(resolve, (round * 2_000) / ROUNDS));
      for (const pid of tofusIn(module.folder)) process.kill(-pid, 'SIGKILL');
      process.kill(run.pid, 'SIGKILL');
      await run.answer;
      const isThere = (await containers()).length > 0;
      const isKnown = (await known(module)).includes(`"${name}"`);
      moments[isThere ? (isKnown ? 'after' : 'between') : 'before']++;
      const { id } = (await module.ask(creation(name))) as { id: string };
      expect(await containers()).toEqual([`${id} ${name}`]);
      expect(await module.ask(deletion(name, id))).toEqual({});
      expect(await containers()).toEqual([]);
    }
    console.log(`killed before the machine, before the state had it, after: ${JSON.stringify(moments)}`);
    expect(moments.between).toBeGreaterThan(0);
  });

  it('lets OpenTofu finish if only the plugin is killed', async () => {
    const module = layModule(null, real);
    await listed(module);
    const run = module.start(creation('one'));
    await untilMade(1);
    process.kill(-run.pid, 'SIGKILL');
    expect(await module.ask(creation('one'))).toEqual({ id: expect.any(String) });
    await expectAsListed(module, ['one']);
    await clear(module);
  });

  // Docker lists a container before it has answered with its id. A provider that is stopped then has nothing to note.
  it.each([
    { when: 'as soon as the machine is listed', filter: {}, noted: '' },
    { when: 'when the machine runs', filter: { status: ['running'] }, noted: '"one"' },
  ])('shuts down gracefully on SIGTERM $when, and has exactly one machine after a retry', async ({ filter, noted }) => {
    const module = layModule(null, real);
    await listed(module);
    const run = module.start(creation('one'));
    await untilMade(1, filter);
    process.kill(-run.pid, 'SIGTERM');
    expect(await run.answer).toMatchObject({ error: { kind: 'busy' } });
    if (noted) expect(await known(module)).toContain(noted);
    await module.ask(creation('one'));
    await expectAsListed(module, ['one']);
    await clear(module);
  });
});

/** The process ids of OpenTofu at work in a directory. */
const tofusIn = (folder: string): readonly number[] =>
  readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .filter((pid) => {
      try {
        return readFileSync(`/proc/${pid}/comm`, 'utf8') === 'tofu\n' && readlinkSync(`/proc/${pid}/cwd`) === folder;
      } catch {
        return false; // it ended
      }
    })
    .map(Number);
