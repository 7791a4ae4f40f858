import { execFile } from 'node:child_process';
import { expect, it } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { openWeb } from '../../src/web/open-web.ts';
import { aStatus } from '../cli/support/status-builder.ts';
import { where } from '../support/aws/stand-ins.ts';
import { createWebHarness, TOKENS } from '../web/support/web-harness.ts';

/** `npm run test:long -- api` sends 10,000. */
const REQUESTS = Number(process.env.SKEP_TEST_REQUESTS ?? 200);
/** Operations in the document that take something, so that many cases can be drawn. */
const OPERATIONS = 5;

it(
  `the API conforms to its OpenAPI document for ${REQUESTS} generated requests`,
  async () => {
    const harness = await createWebHarness({ clock: systemClock });
    await harness.show(aStatus('demo'));
    const web = await openWeb({ host: '127.0.0.1', port: 0 }, harness.needs, 'ada');
    if (web === null) throw new Error('no port');
    const each = Math.ceil(REQUESTS / OPERATIONS);
    const told = await new Promise<string>((resolve) => {
      where('schemathesis').then(
        (program) => {
          const args = [
            'run',
            `${web.url}api/openapi.json`,
            '--url',
            web.url,
            '-H',
            `Authorization: Bearer ${TOKENS.ada}`,
          ];
          const options = ['--phases', 'examples,coverage,fuzzing', '-n', String(each), '--seed', '1', '--no-color'];
          execFile(program, [...args, ...options], { cwd: harness.dir, maxBuffer: 1 << 26 }, (_, out, err) =>
            resolve(out + err),
          );
        },
        (error) => resolve(String(error)),
      );
    });
    await web.close();
    const [, sent, good] = /(\d+) generated, (\d+) passed/.exec(told) ?? [];
    expect(good, told).toBeDefined();
    expect(good, told).toBe(sent);
    expect(Number(sent)).toBeGreaterThanOrEqual(REQUESTS);
    expect(harness.told).not.toContain('SKP504');
  },
  REQUESTS * 1_000,
);
