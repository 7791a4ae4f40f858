import { badInput, EXIT } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { printable } from '../../report/printable.ts';
import { startControllerAdvice } from '../../report/start-controller.ts';
import { readController, readStatus } from '../../report/status-files.ts';
import { timeOfDay } from '../../report/time.ts';
import { print, printStderr } from '../command.ts';
import { confirmSteps } from '../confirm-steps.ts';
import type { CliContext } from '../context.ts';
import { CONTROLLER_GRACE_MS, followStatus } from '../wait/follow-status.ts';
import { assertChangeHeld, awaitRelease, submitIntent } from './submit-intent.ts';

/** The two confirmations of a held major version of a database. Each rejects the digest of the other. */

type Stack = NonNullable<ClusterStatus['stacks']>[number];

/** `skep confirm --as-is`. Returns the exit code. */
export async function confirmAsIs(
  name: string,
  digest: string,
  confirmation: string | undefined,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const { stack } = await findHold(name, digest, 'alternativeChange', paths);
  const steps = [
    `Deploy the files of stack ${stack.name} as they are, without a backup and without converting the data of its database`,
    'The database stays down if it cannot read that data, and may change it irreversibly if it can',
  ];
  const note = stack.change && `To upgrade the database instead, run: ${SKEP.confirmUpgrade(name, stack.change)}`;
  await confirmSteps({ name, steps, note: note ?? null, confirmation }, context);
  await submit(name, digest, paths, context);
  print(context, `${name}: stack ${stack.name} will be deployed as it is, without an upgrade.`);
  await awaitRelease(name, digest, paths, context);
  return EXIT.success;
}

/**
 * skep 0.7 took the digest of `--as-is` with `--change`, so scripts still may. In a terminal it asks, as `--as-is` does.
 * Returns the exit code, or null to continue with the plain confirmation.
 */
export async function confirmAsIsByChange(
  name: string,
  digest: string,
  confirmation: string | undefined,
  paths: Paths,
  context: CliContext,
): Promise<number | null> {
  const stacks = (await readStatus(paths.status, name))?.status.stacks ?? [];
  if (!stacks.some(({ alternativeChange }) => alternativeChange === digest)) return null;
  if (context.isStdinTTY) return confirmAsIs(name, digest, confirmation, paths, context);
  printStderr(
    context,
    `Warning: ${digest} is the digest of --as-is. It deploys a new major version of a database without converting its data.`,
  );
  return null;
}

/** `skep confirm --upgrade`. Returns the exit code: 0 only once the stack is healthy with the new files. */
export async function confirmUpgrade(name: string, digest: string, paths: Paths, context: CliContext): Promise<number> {
  const { clock } = context;
  const held = await findHold(name, digest, 'change', paths);
  await submit(name, digest, paths, context);
  const detach = (reason: string): number => {
    printStderr(context, `${reason}\nThe upgrade is not canceled. To follow it, run: ${SKEP.status(name)}`);
    return EXIT.failure;
  };
  const printed = new Set(resultsIn(held.status));
  let progress = held.stack.because;
  const following = { cluster: name, statusDir: paths.status, graceMs: CONTROLLER_GRACE_MS };
  const outcome = await followStatus(following, context, (file) => {
    const status = file?.status;
    for (const result of resultsIn(status).filter((one) => !printed.has(one))) {
      printed.add(result);
      print(context, printable(result));
    }
    const stack = status?.stacks?.find((one) => one.name === held.stack.name);
    if (status && !stack) return detach(`The status no longer lists stack ${held.stack.name}.`);
    // The result is recorded one reconciliation after a failure holds the stack again.
    const isRunning = status?.backups?.some(({ upgrade }) => upgrade?.state === 'Running');
    if (stack && stack.change !== digest && !isRunning && !['Deploying', 'Waiting'].includes(stack.state))
      return reportEnd(name, stack, held.stack, context);
    if (stack && stack.because !== progress) {
      progress = stack.because;
      printStderr(context, `${timeOfDay(clock.now())} ${printable(progress)}`);
    }
    return status?.holds.some(({ reason }) => reason === 'Paused') ? detach(`${name} is paused.`) : undefined;
  });
  if (outcome.end === 'done') return outcome.value;
  if (outcome.end === 'interrupted') return detach('Interrupted.');
  return detach(
    `No controller is running, and a database that the upgrade has stopped stays down without one. ${startControllerAdvice(await readController(paths.status))}`,
  );
}

function reportEnd(name: string, stack: Stack, held: Stack, context: CliContext): number {
  const hasChanged = stack.hash !== held.hash;
  const hasSucceeded = stack.state === 'Healthy' && !hasChanged;
  const files = hasChanged ? ', and its files have changed since the confirmation' : '';
  const line = printable(`${name}: stack ${stack.name} is ${stack.state}${files}: ${stack.because}`);
  (hasSucceeded ? print : printStderr)(context, line);
  return hasSucceeded ? EXIT.success : EXIT.failure;
}

const resultsIn = (status: ClusterStatus | undefined): readonly string[] =>
  (status?.backups ?? []).flatMap(({ service, upgrade }) => {
    if (!upgrade || upgrade.state === 'Running') return [];
    const verb = upgrade.state === 'Succeeded' ? 'upgraded' : 'did not upgrade';
    return `${timeOfDay(Date.parse(upgrade.at))} ${verb} ${service}: ${upgrade.message}`;
  });

async function findHold(
  name: string,
  digest: string,
  field: 'change' | 'alternativeChange',
  paths: Paths,
): Promise<{ readonly status: ClusterStatus; readonly stack: Stack }> {
  const status = (await readStatus(paths.status, name))?.status;
  const held = status?.stacks?.filter(({ alternativeChange }) => alternativeChange !== undefined) ?? [];
  const stack = held.find((one) => one[field] === digest);
  if (status && stack) return { status, stack };
  await assertChangeHeld(name, digest, paths);
  const meaning = held.some(({ change }) => change === digest)
    ? 'upgrades the database, and belongs to --upgrade'
    : held.some(({ alternativeChange }) => alternativeChange === digest)
      ? 'deploys the files without an upgrade, and belongs to --as-is'
      : 'is not for a major version of a database, and belongs to --change';
  throw badInput(`the digest ${digest} ${meaning}. Nothing was confirmed.`);
}

const submit = (name: string, change: string, paths: Paths, context: CliContext): Promise<string> =>
  submitIntent(name, { kind: 'confirm-change', change, reason: null, until: null }, paths, context);
