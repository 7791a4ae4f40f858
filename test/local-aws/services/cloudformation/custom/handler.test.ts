import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Hono } from 'hono';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { systemClock } from '../../../../../src/base/clock.ts';
import { systemRandom } from '../../../../../src/base/random.ts';
import {
  CUSTOM_RESOURCE_TYPE,
  missingPrograms,
} from '../../../../../src/local-aws/services/cloudformation/custom/find-program.ts';
import { customHandlers } from '../../../../../src/local-aws/services/cloudformation/custom/handler.ts';
import { openStore, type Store } from '../../../../../src/local-aws/store.ts';
import type { ResourceHandler } from '../../../../../src/local-aws/template/handler.ts';
import type { StackResource } from '../../../../../src/local-aws/template/stack.ts';

describe('a custom resource', () => {
  const context = { stack: 'shop', stackId: 'arn:shop', region: 'eu-west-3', account: '000000000001' };
  const { signal } = new AbortController();
  let directory: string;
  let store: Store;
  let zones: ResourceHandler;
  let template: string;

  /** What the program does with its next requests, in the language of the shell. */
  const behave = (how: string): void => writeFileSync(join(directory, 'how'), how);
  const requests = (): readonly Record<string, unknown>[] =>
    readFileSync(join(directory, 'requests'), 'utf8')
      .split('\n')
      .flatMap((line) => (line ? [JSON.parse(line)] : []));
  const types = () => requests().map(({ RequestType, PhysicalResourceId }) => [RequestType, PhysicalResourceId]);
  const anItem = (properties: object): StackResource =>
    ({
      ...{ key: 'k1', name: 'Zones', type: 'Custom::zones', returnValues: { ref: 'custom-1', attributes: {} } },
      definition: { properties, metadata: {} },
    }) as never;

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'skep-custom-'));
    template = pathToFileURL(join(directory, 'swarm.yaml')).href;
    const opened = openStore(join(directory, 'region.db'));
    if (!opened) throw new Error('somebody has it');
    store = opened;
    writeFileSync(join(directory, 'requests'), '');
    writeFileSync(join(directory, 'zones.sh'), '#!/bin/sh\nrequest=$(cat)\necho "$request" >> requests\n. ./how\n');
    chmodSync(join(directory, 'zones.sh'), 0o755);
    const made = customHandlers({
      ...{ store, clock: systemClock, random: systemRandom, keyOf: (account: string) => `key of ${account}` },
      templateOf: () => template,
      functionOf: async () => null,
      api: () => new Hono().post('/', async ({ req }) => new Response(`region heard ${await req.text()}`)),
    })[CUSTOM_RESOURCE_TYPE];
    if (!made) throw new Error('nothing makes them');
    zones = made;
  });
  afterEach(() => {
    store.close();
    rmSync(directory, { recursive: true });
    vi.unstubAllEnvs();
  });

  it('is created by an executable next to the template, which prints its response', async () => {
    behave(`echo '{"PhysicalResourceId": "z1", "Data": {"First": "eu-west-3a", "Count": 3, "All": ["a", "b"]}}'`);
    const told = { ref: 'z1', attributes: { First: 'eu-west-3a', Count: '3', All: ['a', 'b'] } };
    expect(await zones.create(anItem({ Region: 'eu-west-3' }), signal, context)).toEqual({ ok: true, value: told });
    expect(requests()).toEqual([
      {
        ...{ RequestType: 'Create', StackId: 'arn:shop', ResourceType: 'Custom::zones', LogicalResourceId: 'Zones' },
        ...{ ResourceProperties: { Region: 'eu-west-3' }, RequestId: expect.any(String) },
        ResponseURL: expect.stringMatching(/^http:\/\/127\.0\.0\.1:\d+\/\w{12}\/ResponseURL$/),
      },
    ]);
    // The process may have died after the answer: the program is not asked again.
    expect(await zones.create(anItem({ Region: 'eu-west-3' }), signal, context)).toEqual({ ok: true, value: told });
    expect(requests()).toHaveLength(1);
  });

  it('accepts a response at its URL, and its executable calls the local region without real credentials', async () => {
    vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'real');
    vi.stubEnv('AWS_SESSION_TOKEN', 'real');
    behave(`url=$(echo "$request" | sed 's/.*"ResponseURL":"\\([^"]*\\)".*/\\1/')
      said=$(curl -s -d hello "$AWS_ENDPOINT_URL/")
      echo 'this is a log, and no answer'
      curl -s -T - "$url" <<END
{"Status": "SUCCESS", "Data": {"Said": "$said", "Key": "$AWS_ACCESS_KEY_ID", "Env": "$(env | grep -c real)"}}
END`);
    const attributes = { Said: 'region heard hello', Key: 'key of 000000000001', Env: '0' };
    expect(await zones.create(anItem({}), signal, context)).toEqual({
      ok: true,
      value: { ref: 'custom-1', attributes },
    });
  });

  it('is replaced if its executable returns a new ID, and the old one is deleted', async () => {
    behave(`echo '{"PhysicalResourceId": "z1"}'`);
    await zones.create(anItem({ Size: '1' }), signal, context);
    behave(`echo '{"PhysicalResourceId": "z2"}'`);
    expect(await zones.update(anItem({ Size: '2' }), signal, context)).toMatchObject({ value: { ref: 'z2' } });
    expect(requests().slice(1)).toMatchObject([
      {
        ...{ RequestType: 'Update', PhysicalResourceId: 'z1' },
        ...{ ResourceProperties: { Size: '2' }, OldResourceProperties: { Size: '1' } },
      },
      { RequestType: 'Delete', PhysicalResourceId: 'z1', ResourceProperties: { Size: '1' } },
    ]);
    for (let i = 0; i < 2; i++)
      expect(await zones.delete(anItem({ Size: '2' }), signal, context)).toMatchObject({ ok: true });
    expect(types().slice(3)).toEqual([['Delete', 'z2']]);
  });

  it('is rolled back after a failed update, because it may be partially updated', async () => {
    behave('echo "{}"');
    await zones.create(anItem({ Size: '1' }), signal, context);
    behave('echo "no room" >&2; exit 3');
    const failed = await zones.update(anItem({ Size: '2' }), signal, context);
    expect(failed).toEqual({ ok: false, problem: `${join(directory, 'zones.sh')} exited with 3: no room` });
    behave('echo "{}"');
    expect(await zones.update(anItem({ Size: '1' }), signal, context)).toMatchObject({ ok: true });
    expect(types()).toEqual([['Create', undefined], ...Array(2).fill(['Update', 'custom-1'])]);
  });

  it.each([
    ['no such zone', `echo '{"Status": "FAILED", "Reason": "no such zone"}'`],
    ['returned an invalid response: hello', 'echo hello'],
    ['no response within 500 ms', 'sleep 60 & wait'],
    ['exited with SIGKILL', 'kill -9 $$'],
  ])("fails with its executable's message, and can still be deleted: %s", async (problem, how) => {
    behave(how);
    const properties = how.startsWith('sleep') ? { ServiceTimeout: '0.5' } : {};
    const made = await zones.create(anItem(properties), signal, context);
    expect(made).toEqual({ ok: false, problem: expect.stringContaining(problem) });
    behave('echo "{}"');
    expect(await zones.delete(anItem({}), signal, context)).toMatchObject({ ok: true });
    expect(types().at(-1)).toEqual(['Delete', 'custom-1']);
  });

  it('fails to delete, and reports why, if its executable no longer exists', async () => {
    behave('echo "{}"');
    await zones.create(anItem({}), signal, context);
    template = 'file:///nowhere/swarm.yaml';
    const removed = await zones.delete(anItem({}), signal, context);
    expect(removed).toEqual({ ok: false, problem: expect.stringContaining('zones was not found in /nowhere') });
    template = pathToFileURL(join(directory, 'swarm.yaml')).href;
    expect(await zones.delete(anItem({}), signal, context)).toMatchObject({ ok: true });
  });

  it('stops its executable when the stack operation is aborted', async () => {
    behave('echo $$ > pid; sleep 60');
    const stop = new AbortController();
    const made = zones.create(anItem({}), stop.signal, context);
    const pid = () => Number(readFileSync(join(directory, 'pid'), 'utf8'));
    await expect.poll(pid).toBeGreaterThan(0);
    stop.abort();
    await expect(made).rejects.toThrow();
    const isRunning = () => {
      try {
        return process.kill(pid(), 0);
      } catch {
        return false;
      }
    };
    await expect.poll(isRunning).toBe(false);
  });

  it('is rejected before anything is created if its executable is missing', () => {
    const one = { name: 'Zones', type: 'Custom::zones', properties: {} };
    expect(missingPrograms([one, { ...one, type: 'AWS::EC2::VPC' }], template, [])).toEqual([]);
    expect(missingPrograms([one], null, [])).toEqual([expect.stringContaining('pass the template as a file')]);
    expect(missingPrograms([{ ...one, name: 'Other', type: CUSTOM_RESOURCE_TYPE }], template, [])).toEqual([
      `Other: ${CUSTOM_RESOURCE_TYPE} requires a custom resource provider program: Other was not found in ${directory}`,
    ]);
    chmodSync(join(directory, 'zones.sh'), 0o644);
    expect(missingPrograms([one], template, [])).toEqual([expect.stringContaining(`chmod +x ${directory}/zones.sh`)]);
  });
});
