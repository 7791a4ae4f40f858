import { readFileSync } from 'node:fs';
import { CliError } from '../../base/exit.ts';
import { AWS_CLI } from '../../model/commands.ts';
import type { AwsStack } from '../../providers/aws-account.ts';
import { type Launcher, POLL_MS } from './launcher.ts';
import { withRemedy } from './remedies.ts';

export const ACCOUNT_STACK = 'skep-account';

export const templateOf = (name: 'account' | 'controller'): string =>
  readFileSync(new URL(`../../../manifests/cloudformation/${name}.yaml`, import.meta.url), 'utf8');

/** A stack in review stays so until someone executes its change set. */
const isBusy = ({ status }: AwsStack): boolean => /(?<!REVIEW)_IN_PROGRESS$/.test(status);

/** Whether the stack's creation succeeded. The other stacks have no usable resources. */
export const isCreated = (stack: AwsStack | null | undefined): stack is AwsStack =>
  /^(CREATE_COMPLETE|UPDATE_|IMPORT_)/.test(stack?.status ?? '');

/** How many consecutive reads may predate a write, before skep believes them. */
const MAX_STALE_READS = 10;

interface SettleOptions {
  /** Called at each poll. */
  readonly watch?: ((stack: AwsStack) => Promise<void>) | undefined;
  /** Whether a read does not show the operation that was just started. DescribeStacks is eventually consistent. */
  readonly isStale?: (stack: AwsStack | null) => boolean;
}

/** Waits until no operation is in progress on the stack. Returns null if it does not exist. */
export async function settle(
  name: string,
  { account, clock, signal, report }: Launcher,
  { watch, isStale }: SettleOptions = {},
): Promise<AwsStack | null> {
  for (let staleReads = 0; ; await clock.sleep(POLL_MS, signal)) {
    const stack = await account.stack(name);
    if (stack !== null && isBusy(stack)) {
      staleReads = 0;
      // Only the controller's stack has this parameter. Its updates last until the new instance has signaled.
      const isBooting = stack.status === 'UPDATE_IN_PROGRESS' && Boolean(stack.parameters.Release);
      report(`${name}  ${stack.status}${isBooting ? "  the controller's instance is booting" : ''}`);
      await watch?.(stack);
    } else if (!(isStale?.(stack) || lacksOutputs(stack)) || ++staleReads > MAX_STALE_READS) return stack;
  }
}

/** All of skep's templates have outputs. */
const lacksOutputs = (stack: AwsStack | null): boolean =>
  stack?.outputs === null && /^(CREATE|UPDATE|UPDATE_ROLLBACK)_COMPLETE$/.test(stack.status);

const isUnchanged = (before: AwsStack, now: AwsStack | null): boolean =>
  now?.id === before.id && (now.changedAt ?? 0) <= (before.changedAt ?? 0) && now.status === before.status;

/** @param verb what failed, e.g. `created` */
export async function stackError(name: string, verb: string, launcher: Launcher): Promise<CliError> {
  const stack = await launcher.account.stack(name);
  const cause = stack ? ((await launcher.account.failureOf(stack)) ?? `it is ${stack.status}`) : 'it was deleted';
  return new CliError(withRemedy(`The stack ${name} could not be ${verb}: ${cause}`, launcher.cluster));
}

interface NewStack {
  readonly template: string;
  parameters(): Promise<Values>;
  /** Applied only at the creation: a later change would replace resources whose tags are immutable, such as a key pair. */
  readonly tags: Values;
}
type Values = Readonly<Record<string, string>>;

/** Creates the stack unless it exists. What remains of a failed attempt is deleted first. */
export async function ensureStack(name: string, wanted: NewStack, launcher: Launcher): Promise<AwsStack> {
  const found = await launcher.account.stack(name);
  if (isCreated(found)) return found;
  const existing = await settle(name, launcher);
  const failedId = existing?.id;
  if (isCreated(existing)) return existing;
  // Another read might find a stack that a concurrent command has just created.
  if (existing) await deleteSettled(existing, launcher);
  await launcher.account.createStack(name, wanted.template, await wanted.parameters(), wanted.tags);
  const created = await settle(name, launcher, { isStale: (stack) => stack === null || stack.id === failedId });
  if (!isCreated(created)) throw await stackError(name, 'created', launcher);
  return created;
}

/** Updates a stack on which no operation is in progress, and returns it once the update or its rollback has ended. */
export async function updateStack(
  stack: AwsStack,
  { template, parameters, watch }: { readonly template: string; readonly parameters: Values } & SettleOptions,
  launcher: Launcher,
): Promise<AwsStack | null> {
  assertUpdatable(stack);
  const hasStarted = await launcher.account.updateStack(stack, template, parameters);
  return settle(stack.name, launcher, { watch, isStale: (now) => hasStarted && isUnchanged(stack, now) });
}

function assertUpdatable({ name, status }: AwsStack): void {
  if (status === 'UPDATE_ROLLBACK_FAILED')
    throw new CliError(
      `The stack ${name} is ${status}. Fix the cause that its events name, and repeat this command after: ${AWS_CLI.continueRollback(name)}`,
    );
}

/** Resolves once the stack no longer exists. */
export async function deleteStack(name: string, launcher: Launcher): Promise<void> {
  const stack = await settle(name, launcher);
  if (stack !== null) await deleteSettled(stack, launcher);
}

/**
 * Deletes exactly this stack, on which no operation is in progress. Another command may meanwhile create one with its name.
 * @param retained the logical IDs of resources that outlive a stack whose deletion has failed
 */
export async function deleteSettled(stack: AwsStack, launcher: Launcher, retained?: readonly string[]): Promise<void> {
  const { name, id } = stack;
  await launcher.account.deleteStack(stack, retained);
  const isStale = (now: AwsStack | null): boolean =>
    now?.id === id && (now.status !== 'DELETE_FAILED' || isUnchanged(stack, now));
  if ((await settle(name, launcher, { isStale }))?.id === id) throw await stackError(name, 'deleted', launcher);
}

/** The outputs of a stack on which no operation is in progress. */
export function requireOutputs(stack: AwsStack): Values {
  if (stack.outputs) return stack.outputs;
  assertUpdatable(stack);
  throw new CliError(`CloudFormation reports no outputs for the stack ${stack.name}, which is ${stack.status}.`);
}

/** The output `Version` of the account template. Stacks from before that output have version 1. */
export const ACCOUNT_VERSION = 5;
export const accountVersionOf = (stack: AwsStack): number => Number(requireOutputs(stack).Version ?? 1);

/** Creates or upgrades the account stack, and returns its outputs. It is never downgraded, and keeps its parameters. */
export async function ensureAccountStack(table: string, tags: Values, launcher: Launcher): Promise<Values> {
  const { account } = launcher;
  const template = templateOf('account');
  const parameters = async () => ({ TableName: table, HasTable: String(await account.table(table).exists()) });
  const found = await settle(ACCOUNT_STACK, launcher);
  const stack = isCreated(found) ? found : await ensureStack(ACCOUNT_STACK, { template, parameters, tags }, launcher);
  if (accountVersionOf(stack) >= ACCOUNT_VERSION) return requireOutputs(stack);
  const updated = await updateStack(stack, { template, parameters: {} }, launcher);
  if (updated === null || updated.status.includes('ROLLBACK') || updated.status.endsWith('FAILED'))
    throw await stackError(ACCOUNT_STACK, 'updated', launcher);
  return requireOutputs(updated);
}
