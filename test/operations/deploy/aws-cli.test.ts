import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { awsCliProblem } from '../../../src/install/aws/aws-cli.ts';
import { recordImageVolumes } from '../../../src/operations/deploy/inspect/record-volumes.ts';
import { aProject } from '../../cli/support/compose-project.ts';

const { signal } = new AbortController();
const specWith = (proxyCommand: string | null = null) => ({
  spec: { provider: 'aws', controller: { runsOn: 'Instance' }, aws: { access: { ssh: { proxyCommand } } } },
});

/** An environment whose only program is an `aws` that prints this. */
async function envWith(output: string | null) {
  const { put, harness } = await aProject();
  if (output !== null) {
    await put('bin', { aws: `#!/bin/sh\necho '${output}'\n` });
    chmodSync(join(harness.dir, 'bin/aws'), 0o755);
  }
  return { PATH: join(harness.dir, 'bin') };
}

it.each([
  [null, 'this computer has no aws in its PATH'],
  ['aws-cli/1.45.11 Python/3.11.2', 'this computer has version 1.45.11'],
  ['aws-cli/2.9.19 Python/3.11.2', 'this computer has version 2.9.19'],
  ['aws-cli/2.12.0 Python/3.11.2', null],
  ['a wrapper', null],
])('the AWS CLI "%s" has the problem: %s', async (output, problem) => {
  expect(await awsCliProblem({ env: await envWith(output), signal })).toBe(problem);
});

describe('a deployment that cannot reach the nodes of a cluster on AWS', () => {
  async function record(awsCli: string | null, existing?: object, current = specWith()) {
    const translate = () => ({ file: { services: { db: { image: 'db' } } }, errors: new Map(), project: loaded });
    const loaded = { services: new Map() };
    const project = { name: 'shop', existing, home: '/shop', source: '/shop', compose: [], env: null };
    const warnings: string[] = [];
    const context = {
      env: await envWith(awsCli),
      signal,
      warn: (line: string) => warnings.push(line),
      nodes: () => Promise.reject(new Error('no tunnel')),
    };
    await recordImageVolumes(
      { project, current, entry: { edition: 2 }, translate, loaded } as never,
      new Map(),
      context as never,
    );
    return warnings.join();
  }

  it.each([null, 'aws-cli/2.9.19'])('stops if it is the first, and the AWS CLI is %s', (awsCli) =>
    expect(record(awsCli)).rejects.toThrow(/needs AWS CLI 2\.12 or later.*Nothing was written/),
  );

  it('warns if it is a later one, if the AWS CLI is not the cause, or if the spec has its own proxy command', async () => {
    expect([
      await record(null, {}),
      await record('aws-cli/2.36.0'),
      await record(null, undefined, specWith('nc %h %p')),
    ]).toEqual(Array(3).fill(expect.stringContaining('cannot read the image of db')));
  });
});
