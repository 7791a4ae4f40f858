import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { expect } from 'vitest';
import { systemRandom } from '../../../src/base/random.ts';
import { fail, ok } from '../../../src/base/result.ts';
import type { CliContext } from '../../../src/cli/context.ts';
import { createRegionApp } from '../../../src/local-aws/app.ts';
import { openRecords } from '../../../src/local-aws/services/cloudformation/records.ts';
import { openStacks } from '../../../src/local-aws/services/cloudformation/stacks.ts';
import { openStore } from '../../../src/local-aws/store.ts';
import type { ResourceHandler } from '../../../src/local-aws/template/handler.ts';
import { textAt } from '../../../src/local-aws/template/json.ts';
import { cloudFormationCaller } from '../../../src/main/call-region.ts';
import { type CliHarness, createCliHarness } from '../support/cli-context.ts';

interface RegionHarness extends CliHarness {
  /** The types of all instances that were made. */
  readonly made: readonly string[];
  /** Waits until the command has said this. */
  until(text: string): Promise<void>;
  /** Advances the clock until the command exits, and returns its exit code. */
  whileTimePasses(command: Promise<number>): Promise<number>;
}

/**
 * Commands with a region that really works on stacks. Its instances are only noted: one of the type `broken` fails, one of the type `jams` fails and lets the next change fail too, one of the type `stuck` cannot be removed, and one of the type `slow`
 * takes until the region ends.
 */
export async function createRegionHarness(
  files: Readonly<Record<string, string>>,
  given: Partial<CliContext> = {},
): Promise<RegionHarness> {
  const made: string[] = [];
  const make: ResourceHandler['create'] = async ({ definition: { properties } }, signal) => {
    const type = textAt(properties, 'InstanceType');
    if (type === 'slow') await new Promise((_, reject) => signal.addEventListener('abort', reject));
    made.push(type);
    const isJammed = made.at(-2) === 'jams';
    if (type === 'jams' || isJammed) return fail('it is jammed');
    return type === 'broken' ? fail('it did not boot') : ok({ attributes: { PrivateIp: '10.0.0.5' } });
  };
  const remove: ResourceHandler['delete'] = async ({ definition: { properties } }) =>
    textAt(properties, 'InstanceType') === 'stuck' ? fail('it is stuck') : ok({});
  const handlers = { 'AWS::EC2::Instance': { create: make, update: make, delete: remove } };

  const openRegion: CliContext['openRegion'] = async ({ directory, name, port }) => {
    const store = openStore(join(directory, 'store.sqlite'));
    if (!store) throw new Error('the last command did not close its region');
    const { clock } = harness;
    const recordsOf = openRecords(store, clock);
    const report = (error: unknown): void => expect(error).toBeNull();
    const stacks = openStacks({
      ...{ store, recordsOf, clock, random: systemRandom, handlers },
      missing: () => [],
      report,
      signal: () => {},
    });
    const service = stacks.serviceWith((url) => readFile(new URL(url), 'utf8').catch(() => null));
    const app = createRegionApp({ cloudformation: { protocol: 'query', service } }, systemRandom, report);
    return {
      ...{ url: `http://127.0.0.1:${port}`, accessKey: 'skep', isInProcess: true },
      call: cloudFormationCaller(async (request) => {
        const response = await app.request('/', request);
        // The clock stands still, so a command sleeps for ever unless its operation has finished by the first poll.
        if (!/Describe|List/.test(JSON.stringify(request.headers))) await setImmediate();
        return response;
      }, name),
      async close() {
        await stacks.close();
        store.close();
      },
    };
  };

  const env: Record<string, string | undefined> = { USER: 'ada', ...given.env };
  const harness = await createCliHarness({ ...given, env, openRegion });
  // It stands in for the docker client. Every instance is a manager.
  await writeFile(join(harness.dir, 'docker'), '#!/bin/sh\n[ "$1" != exec ] || echo manager\n', { mode: 0o755 });
  env.PATH = harness.dir;
  for (const [name, text] of Object.entries(files)) await writeFile(join(harness.dir, name), text);
  return {
    ...harness,
    made,
    async whileTimePasses(command) {
      while ((await Promise.race([command, setImmediate(null)])) === null) await harness.clock.step(250);
      return command;
    },
    until: (text) => expect.poll(() => harness.stderr.text()).toContain(text),
  };
}
