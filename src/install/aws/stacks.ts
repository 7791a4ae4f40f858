import { readFileSync } from 'node:fs';
import { CliError } from '../../base/exit.ts';
import type { AwsStack } from '../../providers/aws-account.ts';
import { type Launcher, POLL_MS } from './launcher.ts';
import { withRemedy } from './remedies.ts';

export const ACCOUNT_STACK = 'skep-account';

export const templateOf = (name: 'account' | 'controller'): string =>
  readFileSync(new URL(`../../../manifests/cloudformation/${name}.yaml`, import.meta.url), 'utf8');

/** A stack in review stays so until someone executes its change set. */
export const isBusy = ({ status }: AwsStack): boolean => /(?<!REVIEW)_IN_PROGRESS$/.test(status);

/** Whether the stack's creation succeeded. The other stacks have no usable resources. */
export const isCreated = (stack: AwsStack | null | undefined): stack is AwsStack =>
  /^(CREATE_COMPLETE|UPDATE_|IMPORT_)/.test(stack?.status ?? '');

/**
 * Waits until no operation is in progress on the stack. Returns null if it does not exist.
 * @param watch called at each poll
 */
export async function settle(
  name: string,
  { account, clock, signal, report }: Launcher,
  watch?: (stack: AwsStack) => Promise<void>,
): Promise<AwsStack | null> {
  for (;;) {
    const stack = (await account.stacks()).get(name) ?? null;
    if (stack === null || !isBusy(stack)) return stack;
    report(`${name}  ${stack.status}`);
    await watch?.(stack);
    await clock.sleep(POLL_MS, signal);
  }
}

/** @param verb what failed, e.g. `created` */
export async function stackError(name: string, verb: string, launcher: Launcher): Promise<CliError> {
  const stack = (await launcher.account.stacks()).get(name);
  const cause = stack ? ((await launcher.account.failureOf(stack)) ?? `it is ${stack.status}`) : 'it was deleted';
  return new CliError(withRemedy(`The stack ${name} could not be ${verb}: ${cause}`));
}

/** Creates the stack unless it exists. What remains of a failed attempt is deleted first. */
export async function ensureStack(
  name: string,
  template: string,
  parameters: () => Promise<Readonly<Record<string, string>>>,
  launcher: Launcher,
): Promise<AwsStack> {
  const found = (await launcher.account.stacks()).get(name);
  if (isCreated(found)) return found;
  const existing = await settle(name, launcher);
  if (isCreated(existing)) return existing;
  await deleteStack(name, launcher);
  await launcher.account.createStack(name, template, await parameters());
  const created = await settle(name, launcher);
  if (!isCreated(created)) throw await stackError(name, 'created', launcher);
  return created;
}

/** Resolves once the stack no longer exists. */
export async function deleteStack(name: string, launcher: Launcher): Promise<void> {
  const stack = await settle(name, launcher);
  if (stack === null) return;
  await launcher.account.deleteStack(stack);
  if (await settle(name, launcher)) throw await stackError(name, 'deleted', launcher);
}

/** The output `Version` of the account template. Stacks from before that output have version 1. */
export const ACCOUNT_VERSION = 2;
export const accountVersionOf = ({ outputs }: AwsStack): number => Number(outputs.Version ?? 1);

/** Creates or upgrades the account stack. It is never downgraded, and keeps its parameters. */
export async function ensureAccountStack(table: string, launcher: Launcher): Promise<AwsStack> {
  const { account } = launcher;
  const template = templateOf('account');
  const parameters = async () => ({ TableName: table, HasTable: String(await account.table(table).exists()) });
  await settle(ACCOUNT_STACK, launcher);
  const stack = await ensureStack(ACCOUNT_STACK, template, parameters, launcher);
  if (accountVersionOf(stack) >= ACCOUNT_VERSION) return stack;
  await account.updateStack(stack, template, {});
  const updated = await settle(ACCOUNT_STACK, launcher);
  if (updated === null || updated.status.includes('ROLLBACK') || updated.status.endsWith('FAILED'))
    throw await stackError(ACCOUNT_STACK, 'updated', launcher);
  return updated;
}
