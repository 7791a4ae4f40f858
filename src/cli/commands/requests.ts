import type { Command } from 'commander';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { readStatus } from '../../report/status-files.ts';
import { dayAndTime } from '../../report/time.ts';
import { type AddCommand, print, say } from '../command.ts';
import type { CliContext } from '../context.ts';
import { EXIT } from '../exit.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { readSpecDirectory, specsNamed } from '../files/spec-files.ts';
import { parsePositiveDuration } from '../flags.ts';
import type { IntentRequest } from '../intents/submit-intent.ts';

interface Flags extends PathFlags {
  readonly reason?: string;
  readonly for?: number;
  readonly change?: string;
}

/** A command that only queues an intent for the controller. */
interface IntentCommand {
  /** Also the command's name. */
  readonly kind: IntentRequest['kind'];
  readonly does: string;
  readonly options?: (command: Command) => Command;
  /** The intent applies only to the current version of the cluster spec. */
  readonly isOfDocument?: true;
  /** Validates the options and returns the intent fields that they set. */
  readonly more?: (name: string, flags: Flags, paths: Paths) => Promise<Partial<IntentRequest>>;
  readonly says: (name: string, ask: IntentRequest) => string;
  /** Prints additional warnings. */
  readonly warns?: (name: string, paths: Paths, context: CliContext) => Promise<void>;
}

const withReason = (command: Command): Command => command.option('--reason <text>', 'the reason, for other operators');

const INTENT_COMMANDS: readonly IntentCommand[] = [
  {
    kind: 'confirm',
    does: 'Confirm the deletion of a cluster whose spec was removed. With --change: confirm a held change. If there is nothing to confirm, list what is held and exit 2.',
    options: (command) =>
      command.option('--change <digest>', 'agree only to this change of its stacks; the hold shows the digest'),
    async more(name, { change }, paths) {
      if (change === undefined) {
        const { expectDeletion } = await import('../intents/expect-deletion.ts');
        await expectDeletion(name, paths);
        return {};
      }
      const { expectHeld } = await import('../intents/submit-intent.ts');
      await expectHeld(name, change, paths);
      return { kind: 'confirm-change', change };
    },
    says: (_, { change }) =>
      change === undefined
        ? 'deletion confirmed. This counts only while its document is gone.'
        : `change ${change} confirmed. A different change needs its own confirmation.`,
  },
  {
    kind: 'pause',
    does: 'Pause a cluster: until skep resume, skep only looks at it and reports, and changes nothing.',
    options: (command) =>
      withReason(command).option('--for <duration>', 'end the pause after this long, e.g. 2h', parsePositiveDuration),
    says: (name, { until }) =>
      `pause requested${until === null ? '' : ` until ${dayAndTime(until)}`}. To end it: ${SKEP.resume(name)}`,
  },
  {
    kind: 'resume',
    does: 'End a pause that skep pause began. Where another skep keeps the cluster: keep it from here.',
    says: () => 'resume requested.',
    warns: warnAfterResume,
  },
  {
    kind: 'retry',
    does: 'Try again now what failed, and count attempts from zero.',
    says: () => 'retry requested.',
  },
  {
    kind: 'abort',
    does: 'Stop the rollout in progress: skep finishes the node that it has begun, and begins no other.',
    options: withReason,
    isOfDocument: true,
    says: (name) =>
      `abort requested. The rollout goes on when the document changes, or after ${SKEP.rolloutNow(name)} or ${SKEP.retry(name)}.`,
  },
  {
    kind: 'rollout',
    does: 'Go on with the rollout in progress at once: also outside maintenance windows and after skep abort, and without waiting for each node to settle.',
    options: (command) =>
      command.requiredOption('--now', 'required; it counts until the rollout is over or the document changes'),
    isOfDocument: true,
    says: () => 'rollout now requested. This counts until all is as declared or the document changes.',
  },
  {
    kind: 'rebalance',
    does: 'Spread replicated services over the nodes again, one service at a time, as its update policy says.',
    options: withReason,
    says: () =>
      `rebalance requested. Within maintenance windows skep restarts services whose tasks are spread unevenly; see ${SKEP.status()}.`,
  },
];

/** Warns that resuming clears neither `spec.paused` nor a hold from before the pause. */
async function warnAfterResume(name: string, paths: Paths, context: CliContext): Promise<void> {
  const held = (await readStatus(paths.status, name))?.status.holds.find(({ beginsDeletion }) => beginsDeletion);
  if (held) say(context, `${name} was ${held.why}. To keep it without a document: ${SKEP.pause(name)}`);
  const places = specsNamed(await readSpecDirectory(paths.specs), name);
  if (places.some(({ document }) => document.spec?.spec.paused))
    say(
      context,
      `It stays paused, because its document says spec.paused: true. To change that: ${SKEP.update(name, 'spec.paused', false)}`,
    );
}

export const addRequests: AddCommand = ({ program, context, action }) => {
  for (const { kind, does, options, isOfDocument, more, says, warns } of INTENT_COMMANDS) {
    const command = program.command(kind).description(does).argument('<name>', 'the cluster');
    withPaths(options?.(command) ?? command, 'specs', 'status', 'state').action(
      action(async (name: string, flags: Flags) => {
        const paths = pathsOf(flags, context);
        const { submitIntent, currentSpecHash, expectKnown } = await import('../intents/submit-intent.ts');
        await expectKnown(name, paths);
        const ask: IntentRequest = {
          kind,
          reason: flags.reason ?? null,
          until: flags.for === undefined ? null : context.clock.now() + flags.for,
          ...(isOfDocument && { specHash: await currentSpecHash(name, paths) }),
          ...(await more?.(name, flags, paths)),
        };
        await submitIntent(name, ask, paths, context);
        print(context, `${name}: ${says(name, ask)}`);
        await warns?.(name, paths, context);
        return EXIT.asWanted;
      }),
    );
  }
};
