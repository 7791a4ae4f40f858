import { type Command, Option } from 'commander';
import { EXIT } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import type { IntentRequest } from '../../operations/dialog.ts';
import { readStatus } from '../../report/status-files.ts';
import { dayAndTime } from '../../report/time.ts';
import { readSpecDirectory, specsNamed } from '../../spec-files/spec-files.ts';
import { type AddCommand, print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { parsePositiveDuration } from '../flags.ts';

interface Flags extends PathFlags {
  readonly reason?: string;
  readonly for?: number;
  readonly change?: string;
  readonly upgrade?: string;
  readonly asIs?: string;
  readonly yesIKnow?: string;
}

/** A command that only queues an intent for the controller. */
interface IntentCommand {
  /** Also the command's name. */
  readonly kind: IntentRequest['kind'];
  readonly description: string;
  readonly options?: (command: Command) => Command;
  /** The intent applies only to the current version of the cluster spec. */
  readonly isTiedToSpec?: true;
  /** Replaces the action for some options. Returns its exit code, or null for the usual action. */
  readonly runInstead?: (name: string, flags: Flags, paths: Paths, context: CliContext) => Promise<number | null>;
  /** Validates the options and returns the intent fields that they set. */
  readonly extraFields?: (
    name: string,
    flags: Flags,
    paths: Paths,
    context: CliContext,
  ) => Promise<Partial<IntentRequest>>;
  readonly successMessage: (name: string, intent: IntentRequest) => string;
  /** Prints additional warnings. */
  readonly printWarnings?: (name: string, paths: Paths, context: CliContext) => Promise<void>;
}

const withReason = (command: Command): Command => command.option('--reason <text>', 'the reason, for other operators');

const INTENT_COMMANDS: readonly IntentCommand[] = [
  {
    kind: 'confirm',
    description:
      'Confirm the deletion of a cluster whose spec was removed. With --change: confirm a held change. If there is nothing to confirm, list what is held and exit 2.',
    options: (command) =>
      command
        .option('--change <digest>', 'confirm only this stack change; the hold shows the digest')
        .addOption(
          new Option(
            '--upgrade <digest>',
            'upgrade a database to the held major version, and wait for the result',
          ).conflicts(['change', 'asIs']),
        )
        .addOption(
          new Option(
            '--as-is <digest>',
            'deploy the held major version of a database without converting its data',
          ).conflicts('change'),
        )
        .option('--yes-i-know <name>', 'for a deletion or --as-is: skip the prompt by repeating the cluster name'),
    async runInstead(name, { change, upgrade, asIs, yesIKnow }, paths, context) {
      const { confirmAsIs, confirmAsIsByChange, confirmUpgrade } = await import('../intents/confirm-upgrade.ts');
      if (change !== undefined) return confirmAsIsByChange(name, change, yesIKnow, paths, context);
      if (asIs !== undefined) return confirmAsIs(name, asIs, yesIKnow, paths, context);
      return upgrade === undefined ? null : confirmUpgrade(name, upgrade, paths, context);
    },
    async extraFields(name, { change, yesIKnow }, paths, context) {
      if (change === undefined) {
        const { assertDeletionPending } = await import('../intents/expect-deletion.ts');
        const { confirmDeletion } = await import('../intents/confirm-deletion.ts');
        await assertDeletionPending(name, paths);
        await confirmDeletion(name, yesIKnow, paths, context);
        return {};
      }
      const { assertChangeHeld } = await import('../intents/submit-intent.ts');
      await assertChangeHeld(name, change, paths);
      return { kind: 'confirm-change', change };
    },
    successMessage: (_, { change }) =>
      change === undefined
        ? 'deletion confirmed. This applies only while the cluster spec is absent.'
        : `change ${change} confirmed. A different change needs its own confirmation.`,
  },
  {
    kind: 'pause',
    description: 'Pause a cluster: skep only observes and reports, and changes nothing until skep resume.',
    options: (command) =>
      withReason(command).option('--for <duration>', 'resume after this duration, e.g. 2h', parsePositiveDuration),
    successMessage: (name, { until }) =>
      `pause requested${until === null ? '' : ` until ${dayAndTime(until)}`}. To resume: ${SKEP.resume(name)}`,
  },
  {
    kind: 'resume',
    description: 'Resume a cluster after skep pause. If another skep manages the cluster, take over management.',
    successMessage: () => 'resume requested.',
    printWarnings: warnAfterResume,
  },
  {
    kind: 'abort',
    description: 'Stop the rollout in progress: skep finishes the current node and starts no others.',
    options: withReason,
    isTiedToSpec: true,
    successMessage: (name) =>
      `abort requested. The rollout resumes when the spec changes, or after ${SKEP.rolloutNow(name)} or ${SKEP.retry(name, 'rollout')}. A deployment can change the spec too, so if it has rollout.moveData: true, set that to false to keep the data where it is.`,
  },
  {
    kind: 'rollout',
    description:
      'Continue the rollout immediately, even outside maintenance windows or after skep abort, without waiting for each node to settle.',
    options: (command) =>
      command.requiredOption('--now', 'required; applies until the rollout completes or the spec changes'),
    isTiedToSpec: true,
    successMessage: () =>
      'immediate rollout requested. This applies until the cluster matches its spec or the spec changes.',
  },
  {
    kind: 'rebalance',
    description: 'Redistribute replicated services across the nodes, one at a time, following their update policies.',
    options: withReason,
    successMessage: () =>
      `rebalance requested. Within maintenance windows skep restarts services whose tasks are spread unevenly; see ${SKEP.status()}.`,
  },
];

/** Warns that resuming clears neither `spec.paused` nor a hold from before the pause. */
async function warnAfterResume(name: string, paths: Paths, context: CliContext): Promise<void> {
  const hold = (await readStatus(paths.status, name))?.status.holds.find(({ beginsDeletion }) => beginsDeletion);
  if (hold) printStderr(context, `${name} was ${hold.why}. To retain the cluster without a spec: ${SKEP.pause(name)}`);
  const locatedSpecs = specsNamed(await readSpecDirectory(paths.specs), name);
  if (locatedSpecs.some(({ document }) => document.spec?.spec.paused))
    printStderr(
      context,
      `The cluster stays paused, because its spec sets spec.paused: true. To change that: ${SKEP.update(name, 'spec.paused', false)}`,
    );
}

export const addRequests: AddCommand = ({ register, context, action }) => {
  for (const {
    kind,
    description,
    options,
    isTiedToSpec,
    runInstead,
    extraFields,
    successMessage,
    printWarnings,
  } of INTENT_COMMANDS) {
    const command = register(kind, { runs: 'onLeader' }).description(description).argument('<name>', 'the cluster');
    withPaths(options?.(command) ?? command, 'specs', 'status', 'state').action(
      action(async (name: string, flags: Flags) => {
        const paths = pathsOf(flags, context);
        const { submitIntent, currentSpecHash, assertClusterKnown, awaitRelease } = await import(
          '../intents/submit-intent.ts'
        );
        await assertClusterKnown(name, paths);
        const code = (await runInstead?.(name, flags, paths, context)) ?? null;
        if (code !== null) return code;
        const intent: IntentRequest = {
          kind,
          reason: flags.reason ?? null,
          until: flags.for === undefined ? null : context.clock.now() + flags.for,
          ...(isTiedToSpec && { specHash: await currentSpecHash(name, paths) }),
          ...(await extraFields?.(name, flags, paths, context)),
        };
        await submitIntent(name, intent, paths, context);
        print(context, `${name}: ${successMessage(name, intent)}`);
        if (intent.change !== undefined) await awaitRelease(name, intent.change, paths, context);
        await printWarnings?.(name, paths, context);
        return EXIT.success;
      }),
    );
  }
};
