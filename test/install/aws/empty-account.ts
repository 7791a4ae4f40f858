import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { DeleteItemCommand, DynamoDBClient, PutItemCommand, ScanCommand } from '@aws-sdk/client-dynamodb';
import { onTestFinished, vi } from 'vitest';
import { type Clock, systemClock } from '../../../src/base/clock.ts';
import { type Failpoint, noFailpoint } from '../../../src/base/failpoint.ts';
import { systemRandom } from '../../../src/base/random.ts';
import type { CliContext } from '../../../src/cli/context.ts';
import { runCli } from '../../../src/cli/run-cli.ts';
import { fileSetObject, UnreadableFileSet } from '../../../src/install/aws/bucket-files.ts';
import { INSTANCE_FILES } from '../../../src/install/aws/controller-state.ts';
import { outputsOf, POLL_MS, resourcesOf } from '../../../src/install/aws/launcher.ts';
import { openTableState } from '../../../src/main/table-state.ts';
import { controllerStack } from '../../../src/model/aws-controller.ts';
import { parseFile } from '../../../src/model/cluster-spec/parse.ts';
import type { ClusterSpec } from '../../../src/model/cluster-spec/schema.ts';
import { filesOf } from '../../../src/model/installed/file-set.ts';
import { openAwsAccount } from '../../../src/providers/aws/launcher/open-account.ts';
import type { AwsAccount } from '../../../src/providers/aws-account.ts';
import { decodeFile } from '../../../src/spec-files/delivery/cluster-files.ts';
import { createCliHarness, createOutput } from '../../cli/support/cli-context.ts';
import { aStatus } from '../../cli/support/status-builder.ts';
import { namesOnly, type RegionBehavior, startRegion } from '../../support/aws/region.ts';

/** Real time, with a short poll interval. */
export const clock: Clock = {
  ...systemClock,
  sleep: (ms, signal) => systemClock.sleep(ms === POLL_MS ? 25 : ms, signal),
};

interface RunOptions extends Partial<Pick<CliContext, 'ask' | 'cwd' | 'clock' | 'env' | 'version'>> {
  readonly failpoint?: Failpoint;
  /** Replaces calls of the account. */
  readonly patch?: (account: AwsAccount) => Partial<AwsAccount>;
}

/**
 * An empty account on the emulator, whose instances run nothing, and a directory in which to type commands. A script
 * plays the controller; test/real/aws-demo.test.ts runs the real one.
 */
export async function openEmptyAccount(behavior: RegionBehavior = {}) {
  /** Responses that replace the emulator's, by action. */
  const responses = new Map<string, (body: string) => Response | undefined>();
  const instances = { areBooting: false, round: Promise.resolve() };
  async function intercept(request: Request): Promise<Response | undefined> {
    if (request.method !== 'POST') return;
    const body = await request.clone().text();
    const action = request.headers.get('x-amz-target')?.split('.')[1] ?? new URLSearchParams(body).get('Action');
    // A terminated instance writes nothing more, so the script must not be in the middle of a round.
    if (action === 'DeleteStack' || action === 'DeleteAutoScalingGroup') await instances.round;
    return responses.get(action ?? '')?.(body);
  }
  const machines = { ...namesOnly(), ...behavior };
  const [region, harness] = await Promise.all([startRegion(machines, intercept), createCliHarness()]);
  const env = { AWS_ENDPOINT_URL: region.url, AWS_REGION: 'eu-west-3', AWS_EC2_METADATA_DISABLED: 'true' };
  for (const [name, value] of Object.entries({ ...env, AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' }))
    vi.stubEnv(name, value);
  const stop = new AbortController();
  const open = (name: string | null, failpoint = noFailpoint, own = clock) =>
    openAwsAccount(name, { clock: own, random: systemRandom, failpoint, version: '0.7.0', signal: stop.signal });
  const account = await open(null);
  const dynamodb = new DynamoDBClient({ region: env.AWS_REGION });
  await account.stacks(); // resolves the credentials before a test changes them
  const controllers = playControllers(account, dynamodb, instances, stop.signal);
  async function close(): Promise<void> {
    if (stop.signal.aborted) return;
    stop.abort();
    await controllers;
    account.close();
    dynamodb.destroy();
    await region.end();
    vi.unstubAllEnvs();
  }
  onTestFinished(close);

  /** An archive with nothing but a version. */
  function release(version = '0.7.0'): string {
    const directory = join(harness.dir, `release-${version}`);
    const archive = `${directory}-linux-x64-linux-arm64.tgz`;
    if (!mkdirSync(join(directory, 'skep'), { recursive: true })) return archive;
    writeFileSync(join(directory, 'skep/package.json'), JSON.stringify({ version }));
    execFileSync('tar', ['-czf', archive, '-C', directory, 'skep']);
    return archive;
  }

  /** @param line words separated by spaces, with or without the leading `skep` */
  async function run(line: string, { failpoint, patch, ...more }: RunOptions = {}) {
    const output = createOutput();
    const awsAccount: CliContext['awsAccount'] = async (name) => {
      const opened = await open(name, failpoint, more.clock);
      return { ...opened, ...patch?.(opened) };
    };
    const sharedState: CliContext['sharedState'] = async (table, owner) =>
      openTableState(table, owner, { clock: more.clock ?? systemClock, random: systemRandom, version: '0.7.0' });
    const context = { ...harness.context, clock, awsAccount, sharedState, stdout: output, stderr: output, ...more };
    const code = await runCli(line.replace(/^skep /, '').split(' '), context);
    return { code, text: output.text() };
  }

  return {
    dir: harness.dir,
    account,
    close,
    instances,
    responses,
    release,
    run,
    create: (name = 'prod', more = '', options: RunOptions = {}) =>
      run(`create ${name} --provider aws --archive ${release()} --yes-i-know ${name}${more && ` ${more}`}`, options),
    putRecord(owner: string, spec: ClusterSpec) {
      const Item = {
        pk: { S: 'record' },
        sk: { S: spec.metadata.name },
        owner: { S: owner },
        body: { S: JSON.stringify({ spec }) },
      };
      return dynamodb.send(new PutItemCommand({ TableName: 'skep', Item }));
    },
    /** Sends one request to the emulator's EC2, and returns the XML. */
    async ec2(input: Readonly<Record<string, string>>): Promise<string> {
      const authorization = 'AWS4-HMAC-SHA256 Credential=test/20260101/eu-west-3/ec2/aws4_request, Signature=x';
      const request = { method: 'POST', headers: { authorization }, body: new URLSearchParams(input) };
      return (await fetch(region.url, request)).text();
    },
    stackNames: async () => [...(await account.stacks()).keys()].sort(),
    outputs: async (name = 'prod') => outputsOf(await account.stack(controllerStack(name))),
    /** The keys of all items in the table. */
    items: async () =>
      ((await dynamodb.send(new ScanCommand({ TableName: 'skep' }))).Items ?? []).map(
        ({ pk, sk }) => `${pk?.S} ${sk?.S}`,
      ),
  };
}

/**
 * Stops a command at the nth failpoint, of which each write to AWS has one before it and one after it. No later write
 * succeeds. Returns false if the command has fewer failpoints.
 */
export async function wasKilled(
  n: number,
  run: (options: { failpoint: Failpoint }) => Promise<unknown>,
): Promise<boolean> {
  let hits = 0;
  function failpoint(): void {
    if (++hits >= n) throw new RangeError('killed');
  }
  await run({ failpoint }).catch((error) => (hits >= n ? null : Promise.reject(error)));
  return hits >= n;
}

/**
 * For each controller's stack with an instance: signals, sends heartbeats, records the pushed spec, and drops the record
 * once the spec is gone and its deletion confirmed. A release of version 0.7.13 fails to start, and one of 0.7.14 leads but
 * writes no status.
 */
async function playControllers(
  account: AwsAccount,
  dynamodb: DynamoDBClient,
  state: { readonly areBooting: boolean; round: Promise<void> },
  signal: AbortSignal,
): Promise<void> {
  const table = account.table('skep');
  async function play(owner: string, { ClusterName: cluster = '', Release = '' }, bucket: string, status: string) {
    const instances = (await account.groups([owner]))[0]?.instances ?? [];
    const [instance] = instances;
    if (instance === undefined || state.areBooting) return;
    if (Release.startsWith('0.7.13') && status === 'UPDATE_IN_PROGRESS') {
      await table.writeFile(owner, INSTANCE_FILES.bootFailure, 'skep: cannot start\n');
      const stack = (await account.stacks()).get(owner);
      return stack && account.cancelUpdate(stack);
    }
    if (status.endsWith('IN_PROGRESS')) for (const id of instances) await account.signalSuccess(owner, id);
    const unreadable = (error: unknown) => (error instanceof UnreadableFileSet ? null : Promise.reject(error));
    const set = (await fileSetObject(account.bucket(bucket)).get().catch(unreadable))?.set;
    if (!set) return;
    const spec = parseFile('', decodeFile(filesOf(set)[`project/${cluster}.yaml`])).documents[0]?.spec;
    const Key = { pk: { S: 'record' }, sk: { S: cluster } };
    const { Items = [] } = await dynamodb.send(new ScanCommand({ TableName: 'skep' }));
    const Item = { ...Key, owner: { S: owner }, body: { S: JSON.stringify({ spec }) } };
    if (spec) await dynamodb.send(new PutItemCommand({ TableName: 'skep', Item }));
    else if (Items.some(({ pk }) => pk?.S === `state/${owner}/intents`))
      await dynamodb.send(new DeleteItemCommand({ TableName: 'skep', Key }));
    const write = (path: string, content: object) => table.writeFile(owner, path, JSON.stringify(content));
    const controller = { owner, id: instance, term: 1 };
    if (!Release.startsWith('0.7.14'))
      await write(
        `status/${cluster}.json`,
        aStatus(cluster, { provider: 'aws', specHash: spec ? 'any' : null, controller }),
      );
    await write('status/_controller.json', { id: instance, role: 'leading', beatAt: new Date().toISOString() });
    await write(INSTANCE_FILES.leader, { instance, files: set.sequence });
  }
  async function playRound(): Promise<void> {
    for (const stack of (await account.stacks()).values()) {
      const { Bucket } = stack.status.startsWith('UPDATE') ? await resourcesOf(stack, account) : {};
      if (Bucket) await play(stack.name, stack.parameters, Bucket, stack.status);
    }
  }
  try {
    for (; ; await sleep(60, null, { signal })) {
      state.round = playRound();
      await state.round;
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}
