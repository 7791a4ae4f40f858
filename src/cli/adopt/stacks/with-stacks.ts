import { runProgram } from '../../../base/run-program.ts';
import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import { SKEP } from '../../../model/commands.ts';
import type { ClusterName } from '../../../model/ids.ts';
import type { Paths } from '../../../model/paths.ts';
import type { Provider } from '../../../providers/provider.ts';
import { printable } from '../../../report/printable.ts';
import { nameList } from '../../../report/words.ts';
import { print, say } from '../../command.ts';
import type { CliContext } from '../../context.ts';
import { appendTo } from '../../edit/change-spec.ts';
import { submitIntent } from '../../intents/submit-intent.ts';
import { warnIfNoController } from '../../wait/wait-for.ts';
import { findStacks } from './find-stacks.ts';
import { fetchLiveSwarm } from './live-swarm.ts';
import { declarationOf, describeFiles, type PlacedStack, placeStack } from './place-stacks.ts';

/** A cluster spec and its source file. */
interface AdoptedSpec {
  readonly name: string;
  readonly spec: ClusterSpec;
  /** Absolute. */
  readonly path: string;
  readonly text: string;
}

/** The text of a cluster spec, extended with the running stacks that it did not declare. */
export interface WithStacks {
  readonly text: string;
  readonly stacks: readonly PlacedStack[];
  /** One message for each stack that gets no files. */
  readonly left: readonly string[];
}

/** Discovers the running stacks and adds them to the text of the cluster spec. Writes nothing. */
export async function withStacks(
  { name, spec, path, text }: AdoptedSpec,
  provider: Pick<Provider, 'dial' | 'learn'>,
  { clock, signal }: CliContext,
): Promise<WithStacks> {
  const cluster = name as ClusterName;
  provider.learn?.({ spec, path });
  const living = await fetchLiveSwarm(cluster, provider, clock, signal);
  const found = await findStacks(living, { cluster, spec, path }, runProgram, signal);
  const stacks: PlacedStack[] = [];
  const left = [...found.left];
  for (const stack of found.stacks) {
    const taken = stacks.map(({ folder }) => folder);
    const placed = await placeStack(path, name, stack, taken);
    // No spec references a standalone service's file, so it would otherwise be written again on every run.
    if (placed && (placed.isStack || !placed.isThere)) stacks.push(placed);
    if (!placed)
      left.push(`${stack.name}: stacks/${stack.name} already contains different files, which skep will not overwrite`);
  }
  const declared = stacks.filter(({ isStack }) => isStack).map(declarationOf);
  return {
    text: declared.length > 0 ? appendTo(text, name, 'spec.stacks', declared) : text,
    stacks,
    left,
  };
}

/** Reports the stacks that get no files, and the warnings for the others. */
export function printStackWarnings({ stacks, left }: WithStacks, context: CliContext): void {
  if (left.length > 0)
    say(context, 'Skipping these stacks, because deploying generated files would change the running services:');
  for (const line of left) say(context, printable(`  ${line}`));
  for (const { name, notes } of stacks) for (const note of notes) say(context, printable(`${name}: ${note}`));
}

/** Prints the compose files that would be written. */
export function showStacks({ stacks }: WithStacks, context: CliContext): void {
  for (const { folder, compose } of stacks) print(context, `\n# ${folder}/compose.yaml\n${compose.trimEnd()}`);
}

const namesOf = (stacks: readonly PlacedStack[]): string => nameList(stacks.map(({ name }) => name));
const withoutRestart = (stacks: readonly PlacedStack[]) => stacks.filter(({ takeover }) => takeover !== null);

export function stackSteps({ stacks }: WithStacks): readonly string[] {
  const names = withoutRestart(stacks).map(({ name }) => name);
  return [
    ...stacks.map((stack) => `write ${describeFiles(stack)}`),
    ...(names.length > 0 ? [`let the controller take over ${names.join(', ')} without restarting any task`] : []),
  ];
}

/** Long enough to commit the files and copy each secrets.env to the controller's server. */
const CONSENT_MS = 86_400_000;

/** Passes the operator's "yes" on to the controller. Call it after the spec is saved: intents for unknown clusters are dropped. */
export async function confirmTakeovers(
  name: string,
  { stacks }: WithStacks,
  paths: Paths,
  context: CliContext,
): Promise<void> {
  const takeovers = stacks.flatMap(({ takeover }) => takeover ?? []);
  if (takeovers.length === 0) return warnIfNoController(paths.status, context);
  const reason = `take over ${namesOf(withoutRestart(stacks))}`;
  const until = context.clock.now() + CONSENT_MS;
  await submitIntent(name, { kind: 'confirm-change', reason, until, takeovers }, paths, context);
}

/** Prints the operator's next steps after the files were written. */
export function printNextSteps(name: string, { stacks }: WithStacks, context: CliContext): void {
  const confirmed = withoutRestart(stacks);
  if (confirmed.length > 0)
    print(
      context,
      `The takeover of ${namesOf(confirmed)} is confirmed for 24 hours, unless the files or the services change. Follow it with: ${SKEP.status(name)}`,
    );
  const held = stacks.filter(({ isStack, takeover }) => isStack && takeover === null);
  if (held.length > 0)
    print(
      context,
      `Taking over ${namesOf(held)} restarts tasks, so each needs its own confirmation. ${SKEP.status(name)} shows the commands.`,
    );
  if (stacks.some(({ env }) => env !== null))
    print(
      context,
      'Git ignores each secrets.env. If skep runs elsewhere, copy these files to the same directories there, readable by the user that runs skep. Until then, their stacks are held.',
    );
  const alone = stacks.filter(({ isStack }) => !isStack);
  if (alone.length > 0)
    print(
      context,
      `Docker cannot add a running service to a stack. For next steps, see the compose files of ${nameList(alone.map((stack) => stack.name))}.`,
    );
}
