import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { CliError } from '../../base/exit.ts';
import { realDisk } from '../../controller/store/disk.ts';
import { enqueueIntent } from '../../controller/store/inbox.ts';
import { type ControllerOutputs, controllerStack, FILE_SET_KEY } from '../../model/aws-controller.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { SKEP } from '../../model/commands.ts';
import type { ClusterName } from '../../model/ids.ts';
import { layerDigest } from '../../model/installed/file-set.ts';
import { FILE_SET_PATHS } from '../../model/installed/layout.ts';
import { PUSHED_PATHS } from '../../model/installed/routes.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { untimedMessageOf } from '../../model/status/summary.ts';
import type { AwsBucket, AwsTable } from '../../providers/aws-account.ts';
import { filterFiles, isProjectPath } from '../../spec-files/delivery/cluster-files.ts';
import { dropDocument } from '../../spec-files/drop-document.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import { fileSetObject } from './bucket-files.ts';
import { readControllerState } from './controller-state.ts';
import { DEFAULT_TABLE } from './launch-spec.ts';
import {
  assertSameCluster,
  clusterStacksIn,
  type Launcher,
  missingStackError,
  outputsOf,
  POLL_MS,
} from './launcher.ts';
import { ACCOUNT_STACK, deleteStack, settle } from './stacks.ts';
import { describeMissingController } from './start-controller.ts';
import { rememberRegion } from './unfinished.ts';

export interface Removal {
  readonly located: LocatedSpec | null;
  /** False if only the controller's items in the table may remain. */
  readonly hasStack: boolean;
  readonly table: string;
  /** The last status, for the prompt. */
  readonly status: StatusFile | null;
}

const isSkepObject = (key: string): boolean => key === FILE_SET_KEY || /^releases\/[^/]+\.tgz$/.test(key);

/** Refuses a deletion that must not happen. Changes nothing. */
export async function planRemoval(located: LocatedSpec | null, launcher: Launcher): Promise<Removal> {
  const { account, cluster, clock, env } = launcher;
  const stacks = await account.stacks();
  const stack = stacks.get(controllerStack(cluster));
  const outputs = outputsOf(stack);
  const name = outputs?.TableName ?? stacks.get(ACCOUNT_STACK)?.outputs.TableName ?? (env.SKEP_TABLE || DEFAULT_TABLE);
  // The spec is removed before the stack, so this is not an interrupted deletion.
  if (located && !stack) throw await missingStackError(launcher);
  const removal = { located, hasStack: stack !== undefined, table: name, status: null };
  if (!outputs) return removal;

  const local = located?.document.spec;
  if (located) assertSameCluster(located, outputs);
  const table = account.table(name);
  const record = await table.record(cluster);
  const deployed = record && (JSON.parse(record.text) as { readonly spec: ClusterSpec }).spec;
  if ([local, deployed].some((spec) => spec?.spec.deletionPolicy === 'Retain'))
    throw new CliError(
      `The deletionPolicy of ${cluster} is Retain, so nothing was deleted. To allow the deletion, deploy this change first: ${SKEP.update(cluster, 'spec.deletionPolicy', 'Confirm')}`,
    );
  await ownObjectsIn(account.bucket(outputs.Bucket), outputs);
  const { status } = await readControllerState(table, cluster, clock.now());
  if (status?.status.phase === 'Paused')
    throw new CliError(`${cluster} is paused, so its controller would not delete it: ${status.status.because}`);
  return { ...removal, status };
}

/** Rejects if the bucket also has objects that skep did not create, such as a backup repository. */
async function ownObjectsIn(bucket: AwsBucket, { Bucket }: ControllerOutputs): Promise<readonly string[]> {
  const keys = await bucket.keys();
  const foreign = keys.find((key) => !isSkepObject(key));
  if (foreign === undefined) return keys;
  throw new CliError(
    `The controller's bucket ${Bucket} has objects that skep did not create, such as ${foreign}. skep never deletes those: move them to another bucket, and repeat this command.`,
  );
}

/** Deletes the cluster, and then its controller. Every step is safe to repeat. */
export async function remove({ located, table }: Removal, timeoutMs: number, launcher: Launcher): Promise<void> {
  const { account, cluster, paths, report } = launcher;
  const name = controllerStack(cluster);
  await rememberRegion(cluster, account.region, paths);
  const stack = await settle(name, launcher);
  const outputs = outputsOf(stack);
  if (outputs && stack?.status !== 'DELETE_FAILED') await deleteNodes(outputs, timeoutMs, launcher);
  // The copy of its last status would describe a running cluster, and make a repeated command look misrouted.
  await rm(join(paths.status, `${cluster}.json`), { force: true });
  if (located) {
    await dropDocument(located);
    report(`removed the spec from ${located.file.shown}`);
  }
  if (outputs) {
    const bucket = account.bucket(outputs.Bucket);
    for (const key of await ownObjectsIn(bucket, outputs)) await bucket.remove(key);
  }
  await deleteStack(name, launcher);
  if (await account.table(table).exists()) await account.table(table).forget(name, cluster);
}

/** Has the controller delete the cluster's stacks, which it cannot do once its own is gone. */
async function deleteNodes(outputs: ControllerOutputs, timeoutMs: number, launcher: Launcher): Promise<void> {
  const { account, cluster, clock, signal, report } = launcher;
  const table = account.table(outputs.TableName);
  const deadline = clock.monotonic() + timeoutMs;
  let isConfirmed = false;
  // Two polls must agree, because a reconciliation that started with the old files may still create the record.
  for (let emptyPolls = 0; ; await clock.sleep(POLL_MS, signal)) {
    const sequence = await withdrawSpec(account.bucket(outputs.Bucket), launcher);
    const { leader, status } = await readControllerState(table, cluster, clock.now());
    const isOwn = (await table.record(cluster))?.owner === controllerStack(cluster);
    const stacks = clusterStacksIn(await account.stacks(), cluster);
    const hasSeenRemoval = leader !== null && leader.files >= sequence;
    emptyPolls = !isOwn && stacks.length === 0 && (leader === null || hasSeenRemoval) ? emptyPolls + 1 : 0;
    if (emptyPolls === 2) return;
    // A confirmation that arrives while the controller still has the spec would be dropped.
    if (isOwn && !isConfirmed && hasSeenRemoval && status?.status.specHash === null) {
      await confirmDeletion(table, launcher);
      isConfirmed = true;
    }
    const progress = status ? untimedMessageOf(status.status) : 'the controller has not reported on it';
    // Until then, the status asks for the confirmation that this command sends.
    const hasStarted = leader !== null && status?.metadata.deletionTimestamp !== undefined;
    if (emptyPolls === 0) report(hasStarted ? progress : 'waiting for the controller to start the deletion');
    if (status?.status.phase === 'Orphaned' && hasSeenRemoval)
      throw new CliError(`${cluster} was retained: ${progress}.`);
    if (clock.monotonic() < deadline || emptyPolls > 0) continue;
    throw new CliError(
      leader ? `${cluster} is not deleted yet: ${progress}.` : await describeMissingController(table, cluster),
    );
  }
}

/**
 * Replaces the controller's files, in one write, by a set that has neither the spec nor a git repository. Returns the
 * sequence of that set.
 */
async function withdrawSpec(bucket: AwsBucket, { clock, by }: Launcher): Promise<number> {
  const object = fileSetObject(bucket);
  for (;;) {
    const { set, etag = null } = (await object.get()) ?? {};
    if (!set) return 0;
    const settings = filterFiles(set.pushed?.files ?? {}, (path) => !isProjectPath(path) && path !== PUSHED_PATHS.git);
    // The controller does not trust a specs directory that has vanished.
    const files = { ...settings, [`${FILE_SET_PATHS.project}/.deleted`]: '' };
    const digest = layerDigest(files);
    if (set.git === null && set.pushed?.digest === digest) return set.sequence;
    const pushed = { files, digest, commit: null, by, at: clock.now() };
    await object.put({ sequence: set.sequence + 1, git: null, pushed }, etag);
  }
}

function confirmDeletion(table: AwsTable, { cluster, clock, random, by }: Launcher): Promise<void> {
  const intent = {
    id: random.id(16),
    by,
    at: clock.now(),
    kind: 'confirm',
    reason: SKEP.rm(cluster),
    until: null,
  } as const;
  const write = (path: string, text: string) => table.writeFile(controllerStack(cluster), path.slice(1), text);
  return enqueueIntent('/', { cluster: cluster as ClusterName, intent }, { ...realDisk, mkdir: async () => {}, write });
}

/** The stacks, clusters and controllers that still need the account stack. Null if it and the table are gone. */
export async function usersOfAccountStack(table: string, { account }: Launcher): Promise<readonly string[] | null> {
  const names = [...(await account.stacks()).keys()];
  const hasTable = await account.table(table).exists();
  if (!hasTable && !names.includes(ACCOUNT_STACK)) return null;
  const stacks = names.filter((name) => /^skep-[a-z0-9-]+-(Controller$|Base$|Balancer$|Pool-)/.test(name));
  return [...new Set([...stacks, ...(hasTable ? await account.table(table).users() : [])])];
}

/** The table goes first, because only the stack knows a custom name. */
export async function deleteAccountStack(table: string, launcher: Launcher): Promise<void> {
  if (await launcher.account.table(table).exists()) await launcher.account.table(table).delete();
  await deleteStack(ACCOUNT_STACK, launcher);
}
