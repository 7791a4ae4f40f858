import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Clock } from '../../../src/base/clock.ts';
import type { PluginTestFinding } from '../../../src/model/plugin-test.ts';
import { createPluginTest } from '../../../src/providers/cloud/plugin-test/plugin-test.ts';
import type { PluginMachine, PluginResponse } from '../../../src/providers/cloud/program/protocol.ts';
import type { runProgram } from '../../../src/providers/cloud/program/run-program.ts';
import { removeFolder } from '../../support/remove-folder.ts';

const ABOUT = {
  ...{ sizeIn: 'size', zones: null, zone: null, networks: null, imageIn: null, images: null, every: null },
  sizes: [{ name: 'small', zone: null, cpus: 1, memoryGiB: 1, perHour: 0.01, perMonth: null, currency: 'EUR' }],
};
const MACHINE = {
  zone: null,
  size: null,
  state: 'running',
  address: '203.0.113.1',
  createdAt: null,
  ends: null,
} as const;
const TOKEN = 's3cret-of-the-cloud';

/** What a program does wrong. */
type Fault =
  | 'none'
  | 'made twice'
  | 'made twice at once'
  | 'second comes late'
  | 'fails now and then'
  | 'lost when killed'
  | 'no tags'
  | 'public'
  | 'empty list'
  | 'deletes all'
  | 'silent refusal'
  | 'knows all'
  | 'tells the token'
  | 'tells the key'
  | 'stays'
  | 'stubborn'
  | 'no machine'
  | 'no answer'
  | 'one tag for all';

/** Sleeps cost nothing. */
function aClock(): Clock {
  let at = 0;
  return {
    now: () => at,
    monotonic: () => at,
    sleep: async (ms, signal) => {
      signal?.throwIfAborted();
      at += ms;
    },
  };
}

/** A program in this process, and what its cloud has. */
function aCloud(fault: Fault, clock: Clock) {
  const machines: PluginMachine[] = [];
  const deleted: string[] = [];
  const error = (kind: 'refused' | 'denied' | 'unsupported' | 'unclear', message = 'no'): PluginResponse => ({
    error: { kind, message, retryAfterMs: null },
  });
  let ids = 0;
  let requests = 0;
  /** When the list has a machine, by its id. */
  const shownAt = new Map<string, number>();
  const run: typeof runProgram = async (_, asker, asked, options, signal) => {
    const request = asked as typeof asked & { readonly v?: number };
    if (signal.aborted) return error('unclear');
    await clock.sleep(100);
    if (fault === 'tells the token') options.hear?.(`using ${TOKEN}`);
    if (request.do === 'about') return { about: ABOUT };
    if (!['list', 'create', 'delete'].includes(request.do) || request.v === 99)
      return fault === 'knows all' ? { done: { id: null } } : error('unsupported');
    if (options.env.TOKEN !== TOKEN)
      return fault === 'empty list' ? { listing: { account: null, machines: [] } } : error('denied');
    if (fault === 'no answer') return { error: { kind: 'busy', message: 'nobody is at home', retryAfterMs: null } };
    if (fault === 'fails now and then' && ++requests % 7 === 0) return error('unclear', 'it exited with 1: error 500');
    if (request.do === 'list') {
      const database = { ...MACHINE, id: 'x', name: 'database', private: null, tags: { 'skep-owner': asker.owner } };
      const others = fault === 'one tag for all' && ids > 0 ? [database] : [];
      return {
        listing: {
          account: null,
          machines: [...machines.filter(({ id }) => (shownAt.get(id) ?? 0) <= clock.now()), ...others],
        },
      };
    }
    if (request.do === 'delete') {
      deleted.push(request.machine.id);
      const at = machines.findIndex(({ id }) => id === request.machine.id);
      if (fault !== 'deletes all' && at >= 0 && machines[at]?.tags['skep-owner'] !== asker.owner)
        return error('refused');
      if (at >= 0 && fault !== 'stays') machines.splice(at, 1);
      return { done: { id: null } };
    }
    if (request.do !== 'create') throw new Error('nobody asks that');
    if (asker.settings.size !== 'small')
      return error('refused', fault === 'silent refusal' ? 'no' : 'there is no such size');
    if (fault === 'no machine') return error('refused', 'the account is closed');
    if (fault === 'tells the key') options.hear?.(request.machine.userData);
    const { name, zone, tags } = request.machine;
    if (options.env.NAMES && name.endsWith('-a')) writeFileSync(options.env.NAMES, name);
    const isKilled = options.limitMs !== undefined;
    if (fault === 'stubborn' && isKilled && options.graceMs === undefined) await clock.sleep(40_000);
    const there = machines.filter((machine) => machine.name === name);
    const isTwin =
      fault === 'made twice' ||
      (['made twice at once', 'second comes late'].includes(fault) && there.length < 2 && name.endsWith('-b'));
    const isForgotten = fault === 'lost when killed' && there.length === 1 && /-k/.test(name);
    if (there.length === 0 || isTwin || isForgotten)
      machines.push({
        ...{ ...MACHINE, id: String(++ids), name, zone },
        private: fault === 'public' ? null : '10.0.0.1',
        tags: fault === 'no tags' ? { 'skep-owner': asker.owner } : tags,
      });
    if (fault === 'second comes late' && isTwin && there.length > 0) shownAt.set(String(ids), clock.now() + 3_000);
    return isKilled ? error('unclear') : { done: { id: null } };
  };
  return { machines, deleted, run };
}

/** @param names a file for the name of the first machine, into which skep then logs in */
async function tryWith(fault: Fault, names?: string) {
  const clock = aClock();
  const { machines, deleted, run } = aCloud(fault, clock);
  const request = { program: 'docker', settings: { size: 'small' }, zone: null, logsIn: names !== undefined };
  const trial = createPluginTest(request, { cwd: '/', env: { TOKEN, NAMES: names }, clock, run });
  const findings: PluginTestFinding[] = [];
  await trial?.run((finding) => findings.push(finding), new AbortController().signal);
  const left = await trial?.clean(new AbortController().signal);
  const wrong = findings.filter(({ level }) => level === 'wrong').map(({ check, saw }) => `${check}: ${saw}`);
  return { findings, wrong, left, machines, deleted };
}

describe('the plugin test', () => {
  it('announces what it creates and what that costs', async () => {
    const clock = aClock();
    const request = { program: 'docker', settings: { size: 'small' }, zone: 'a', logsIn: false };
    const trial = createPluginTest(request, { cwd: '/', env: { TOKEN }, clock, run: aCloud('none', clock).run });
    const steps = await trial?.steps(new AbortController().signal);
    expect(steps?.join()).toContain('12 more, one at a time');
    expect(steps?.join()).toContain('total cost: 0.13 EUR');
  });

  it.each<Fault>(['none', 'fails now and then'])(
    'passes a conforming plugin, and leaves nothing behind: %s',
    async (fault) => {
      const { findings, left, machines } = await tryWith(fault);
      expect(findings.map(({ level }) => level)).toEqual(findings.map(() => 'good'));
      expect(findings.length).toBeGreaterThan(12);
      expect([left, machines]).toEqual([[], []]);
    },
  );

  it.each([
    ['accepts the login after a while', '$(cat name)', []],
    ['has the wrong hostname', 'localhost', [expect.stringContaining('hostname is localhost')]],
  ])('logs in with the keys that it gave to a machine that %s', async (_, says, wrong) => {
    const folder = mkdtempSync(join(tmpdir(), 'skep-ssh-'));
    onTestFinished(() => removeFolder(folder));
    const script = `#!/bin/sh
cd ${folder}
[ -e tried ] || { touch tried; echo refused >&2; exit 255; }
for each; do case $each in UserKnownHostsFile=*) cp "\${each#*=}" known;; IdentityFile=*) eval cp "\${each#*=}" key;; esac; done
echo ${says}
`;
    writeFileSync(join(folder, 'ssh'), script, { mode: 0o755 });
    vi.stubEnv('PATH', `${folder}:${process.env.PATH}`);
    onTestFinished(() => void vi.unstubAllEnvs());
    const { wrong: found } = await tryWith('none', join(folder, 'name'));
    expect(found).toEqual(wrong);
    expect(readFileSync(join(folder, 'known'), 'utf8')).toMatch(/^\* ecdsa-sha2-nistp256 /);
    expect(readFileSync(join(folder, 'key'), 'utf8')).toContain('PRIVATE KEY');
  });

  it.each<[Fault, RegExp]>([
    ['made twice', /^creates no duplicates/],
    ['made twice at once', /^creates no duplicates.*-b was created 2 times/],
    ['second comes late', /^creates no duplicates.*-b was created 2 times/],
    ['lost when killed', /^leaves exactly one machine when killed.*kill point 1 of 10: .* is listed 2 times/],
    ['no tags', /^creates a machine.*the machine's tag skep-cluster is missing/],
    ['public', /^gives machines a private address.*203\.0\.113\.1/],
    ['empty list', /^rejects bad credentials/],
    ['deletes all', /^refuses to delete/],
    ['silent refusal', /^rejects invalid settings.*invalid size does not name it: no/],
    ['knows all', /^returns unsupported/],
    ['tells the token', /^prints no secrets.*TOKEN/],
    ['tells the key', /^prints no secrets.*a machine's private key/],
    ['stays', /still listed a minute after/],
    ['stubborn', /^exits on SIGTERM/],
    ['no machine', /^creates a machine.*the account is closed/],
  ])('detects the fault: %s', async (fault, finding) => {
    const { wrong, left, machines } = await tryWith(fault);
    expect(wrong).toContainEqual(expect.stringMatching(finding));
    expect(wrong.join()).not.toContain(TOKEN);
    if (fault === 'stays') expect(left).toHaveLength(machines.length);
    else expect([left, machines]).toEqual([[], []]);
  });

  it('stops immediately if the cloud returns no list', async () => {
    const { findings, left } = await tryWith('no answer');
    expect(findings).toMatchObject([{ level: 'wrong', saw: 'nobody is at home' }]);
    expect(left).toEqual([]);
  });

  it('never deletes a machine that it did not request, whatever the list contains', async () => {
    const { left, machines, deleted } = await tryWith('one tag for all');
    expect(left).toEqual([expect.stringMatching(/^machine database \(x\): .*never requested by it/)]);
    expect(deleted).not.toContain('x');
    expect(machines).toEqual([]);
  });
});
