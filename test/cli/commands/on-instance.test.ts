import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { CliContext } from '../../../src/cli/context.ts';
import { createTableDisk } from '../../../src/main/table-disk.ts';
import { createTableFiles } from '../../../src/providers/aws/table/files.ts';
import { anInstanceSpec } from '../../support/aws/an-instance-spec.ts';
import { createMemoryTable } from '../../support/table/memory-table.ts';
import { createCliHarness } from '../support/cli-context.ts';
import { aController, aStatus } from '../support/status-builder.ts';

const OWNER = 'skep-prod-Controller';

/** A computer without a controller, and a table in which the controller of `owner` has written its statuses. */
async function laptop(owner: string, env: CliContext['env'] = {}) {
  const table = createMemoryTable();
  const files = createTableFiles(table, owner);
  const opened = new Set<string>();
  const network = { isDown: false };
  const harness = await createCliHarness({
    env,
    // The controller's stack, for the check that this is the spec's cluster.
    awsAccount: async () =>
      ({
        stack: async () => ({ status: 'UPDATE_COMPLETE', outputs: { Bucket: 'bucket', VpcId: 'vpc-12345678' } }),
        close() {},
      }) as never,
    async sharedState(name, id, region) {
      opened.add(`${name} ${id} ${region}`);
      const own = createTableFiles(table, id);
      return {
        disk: createTableDisk(own),
        statuses: () => (network.isDown ? Promise.reject(new Error('no route to host')) : own.all('status')),
        latest: async () => [{ at: 0, cluster: 'prod', code: 'SKP302', text: 'drain i-1' }],
        close: async () => {},
      };
    },
  });
  const publish = (file: string, value: object) => files.write('status', file, JSON.stringify(value), 1);
  const { status, ...file } = aStatus('prod', { provider: 'aws' });
  await publish('prod.json', { ...file, status: { ...status, controller: { ...status.controller, owner } } });
  await publish('_controller.json', aController({ owner }));
  return { ...harness, files, opened, network, publish };
}

describe('a cluster whose controller has its own instance', () => {
  async function withSpec() {
    const harness = await laptop(OWNER, { AWS_REGION: 'us-east-2' });
    await mkdir(join(harness.dir, 'clusters'));
    await writeFile(join(harness.dir, 'clusters/prod.yaml'), JSON.stringify(anInstanceSpec()));
    return harness;
  }

  it.each([['status', 'prod'], ['status'], ['ls']])(
    'is shown by skep %s from the table in its region',
    async (...argv) => {
      const { run, stdout, stderr, opened, dir } = await withSpec();
      expect(await run(...argv), stderr.text()).toBe(0);
      expect(stdout.text()).toMatch(/prod.*Ready/);
      expect([...opened]).toEqual([`skep ${OWNER} eu-west-3`]);
      expect(JSON.parse(await readFile(join(dir, 'status/prod.json'), 'utf8')).status.phase).toBe('Ready');
    },
  );

  it('gets requests through the table, and shows its events', async () => {
    const { run, stdout, stderr, files, opened } = await withSpec();
    expect(await run('retry', 'prod'), stderr.text()).toBe(0);
    expect([...(await files.all('intents')).values()].map((text) => JSON.parse(text).intent.kind)).toEqual(['retry']);
    expect(await run('events', 'prod')).toBe(0);
    expect(stdout.text()).toContain('drain i-1');
    expect([...opened]).toEqual([`skep ${OWNER} eu-west-3`]);
  });

  it('is reported as unmanaged while its controller is not running', async () => {
    const { run, stdout, stderr, publish } = await withSpec();
    await publish('_controller.json', aController({ owner: OWNER, beatAt: new Date(0).toISOString() }));
    for (const argv of [['status', 'prod'], ['ls'], ['retry', 'prod'], ['explain', 'prod']]) await run(...argv);
    expect(stderr.text()).toContain('The controller of prod is not running');
    expect(stderr.text() + stdout.text()).not.toContain('skep run');
  });

  it('is not shown from an earlier copy when the table cannot be read', async () => {
    const { run, stdout, stderr, network } = await withSpec();
    await run('status', 'prod');
    const shown = stdout.text();
    network.isDown = true;
    expect(await run('status', 'prod')).toBe(1);
    expect(stdout.text()).toBe(shown);
    expect(stderr.text()).toContain('table skep in eu-west-3 cannot be read: no route to host');
  });
});

it('skep status reads the table of a controller on another host, given its table and owner', async () => {
  const { run, stdout, stderr, opened } = await laptop('ops', { SKEP_STATE: 'dynamodb://skep', SKEP_OWNER: 'ops' });
  expect(await run('status', 'prod'), stderr.text()).toBe(0);
  expect(stdout.text()).toMatch(/prod.*Ready/);
  expect(await run('retry', 'prod'), stderr.text()).toBe(0);
  expect([...opened]).toEqual(['skep ops undefined']);
});

it('a command with state in a table warns at once if it has no owner', async () => {
  const { run, stderr, opened } = await laptop('ops', { SKEP_STATE: 'dynamodb://skep' });
  await run('status', 'prod');
  expect(stderr.text()).toMatch(/^Warning: .* Set SKEP_OWNER/);
  expect([...opened]).toEqual([]);
});

it('skep status names the table, not its temporary mirror, if the table has no status for the cluster', async () => {
  const { run, stderr } = await laptop('ops', { SKEP_STATE: 'dynamodb://skep', SKEP_OWNER: 'ops' });
  expect(await run('status', 'shop')).toBe(2);
  expect(stderr.text()).toMatch(/no status for shop in the DynamoDB table skep .*try again/);
});
