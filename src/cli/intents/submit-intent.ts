import { badInput } from '../../base/exit.ts';
import { enqueueIntent } from '../../controller/store/inbox.ts';
import { SKEP } from '../../model/commands.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Paths } from '../../model/paths.ts';
import type { Intent } from '../../model/record.ts';
import type { StatusFile } from '../../model/status/status.ts';
import type { IntentRequest } from '../../operations/dialog.ts';
import { readStatus } from '../../report/status-files.ts';
import { readSpecDirectory, specsNamed } from '../../spec-files/spec-files.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { operatorOf } from '../operator.ts';
import { followStatus } from '../wait/follow-status.ts';
import { warnIfNoController } from '../wait/wait-for.ts';
import { assertInboxExists } from './expect-inbox.ts';
import { withInbox } from './with-inbox.ts';

/** Queues an intent in the controller's inbox and returns its ID. Warns if no controller is running. */
export async function submitIntent(
  name: string,
  request: IntentRequest,
  paths: Paths,
  context: CliContext,
): Promise<string> {
  const id = await queueIntent(name, request, paths, context);
  await warnIfNoController(paths.status, context);
  return id;
}

/** Queues an intent in the controller's inbox and returns its ID. */
export async function queueIntent(
  name: string,
  request: IntentRequest,
  paths: Paths,
  context: CliContext,
): Promise<string> {
  await assertInboxExists(paths, context);
  const { random, clock, env } = context;
  const by = operatorOf(context);
  const intent: Intent = { id: random.id(16), by, at: clock.now(), ...request };
  const pending = { cluster: name as ClusterName, intent };
  if (env.SKEP_INSTALLED) {
    const { submitToLocalCopy } = await import('./local-copy.ts');
    await submitToLocalCopy(env.SKEP_INSTALLED, pending, context);
  } else await withInbox(name, paths, context, (directory, disk) => enqueueIntent(directory, pending, disk));
  return intent.id;
}

/** The hash of the spec that a rollout intent refers to. Null unless exactly one spec has this name and it is valid. */
export async function currentSpecHash(name: string, paths: Paths): Promise<string | null> {
  const [located, ...duplicates] = specsNamed(await readSpecDirectory(paths.specs), name);
  if (!located?.document.spec || duplicates.length > 0) return null;
  const { sentSpecHashOf } = await import('../../spec-files/delivery/parts/last-merge.ts');
  return sentSpecHashOf(located.document.spec, paths);
}

/** Rejects a name with neither a spec nor a status, which is probably a typo. */
export async function assertClusterKnown(name: string, { specs, status }: Paths): Promise<void> {
  if ((await readStatus(status, name)) !== null) return;
  if (specsNamed(await readSpecDirectory(specs), name).length > 0) return;
  throw badInput(`cluster ${name} not found: no spec in ${specs}, no status in ${status}`);
}

/** Rejects a change digest that is no longer held: the operator reviewed an outdated change. */
export async function assertChangeHeld(name: string, change: string, paths: Paths): Promise<void> {
  const held = heldChangesIn(await readStatus(paths.status, name));
  if (!held.includes(change))
    throw badInput(`${name} has no held change ${change} (held: ${held.join(', ') || 'none'})`);
}

/** A reconciliation that has already started does not see the confirmation, and may wait for an unreachable node. */
const RELEASE_WAIT_MS = 30_000;

/** Waits until the status no longer shows a confirmed change as held, so that a `skep wait` that follows does not fail on it. */
export async function awaitRelease(name: string, change: string, paths: Paths, context: CliContext): Promise<void> {
  const following = { cluster: name, statusDir: paths.status, timeoutMs: RELEASE_WAIT_MS, graceMs: 0 };
  const { end } = await followStatus(following, context, (file) => !heldChangesIn(file).includes(change) || undefined);
  if (end === 'timeout')
    printStderr(context, `The change is still held. The confirmation remains queued: see ${SKEP.status(name)}`);
}

function heldChangesIn(file: StatusFile | null): readonly string[] {
  const { holds = [], stacks = [], notices = [] } = file?.status ?? {};
  return [
    ...[...holds, ...stacks, ...notices].flatMap(({ change }) => change ?? []),
    ...stacks.flatMap(({ alternativeChange }) => alternativeChange ?? []),
  ];
}
