import { runProgram } from '../../base/run-program.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { SKEP } from '../../model/commands.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Provider } from '../../providers/provider.ts';
import { printable } from '../../report/printable.ts';
import { nameList } from '../../report/words.ts';
import { appendTo } from '../../spec-files/change-spec.ts';
import type { DialogDeps } from '../dialog.ts';
import { declarationOf, describeFiles, type PlacedStack, placeStack } from './place-stacks.ts';
import { findStacks } from './stacks/find-stacks.ts';
import { fetchLiveSwarm } from './stacks/live-swarm.ts';

/** A cluster spec and its source file. */
interface AdoptedSpec {
  readonly name: string;
  readonly spec: ClusterSpec;
  /** Absolute. */
  readonly path: string;
  readonly text: string;
}

/** The text of a cluster spec, extended with the running stacks that it did not declare. */
export interface SpecWithStacks {
  readonly text: string;
  readonly stacks: readonly PlacedStack[];
  /** One message for each stack that gets no files. */
  readonly skipped: readonly string[];
}

/** Discovers the running stacks and adds them to the text of the cluster spec. Writes nothing. */
export async function withStacks(
  { name, spec, path, text }: AdoptedSpec,
  provider: Pick<Provider, 'dial' | 'registerSpec'>,
  { clock, signal }: DialogDeps,
): Promise<SpecWithStacks> {
  const cluster = name as ClusterName;
  provider.registerSpec?.({ spec, path });
  const liveSwarm = await fetchLiveSwarm(cluster, provider, clock, signal);
  const found = await findStacks(liveSwarm, { cluster, spec, path }, runProgram, signal);
  const stacks: PlacedStack[] = [];
  const skipped = [...found.skipped];
  for (const stack of found.stacks) {
    const usedDirectories = stacks.map(({ directory }) => directory);
    const placed = await placeStack(path, name, stack, usedDirectories);
    // No spec references a standalone service's file, so it would otherwise be written again on every run.
    if (placed && (placed.isStack || !placed.alreadyExists)) stacks.push(placed);
    if (!placed)
      skipped.push(
        `${stack.name}: stacks/${stack.name} already contains different files, which skep will not overwrite`,
      );
  }
  const declared = stacks.filter(({ isStack }) => isStack).map(declarationOf);
  return {
    text: declared.length > 0 ? appendTo(text, name, 'spec.stacks', declared) : text,
    stacks,
    skipped,
  };
}

/** Reports the stacks that get no files, and the warnings for the others. */
export function printStackWarnings({ stacks, skipped }: SpecWithStacks, context: DialogDeps): void {
  if (skipped.length > 0)
    context.printStderr('Skipping these stacks, because deploying generated files would change the running services:');
  for (const line of skipped) context.printStderr(printable(`  ${line}`));
  for (const { name, warnings } of stacks)
    for (const warning of warnings) context.printStderr(printable(`${name}: ${warning}`));
}

/** Prints the compose files that would be written. */
export function showStacks({ stacks }: SpecWithStacks, context: DialogDeps): void {
  for (const { directory, compose } of stacks) context.print(`\n# ${directory}/compose.yaml\n${compose.trimEnd()}`);
}

const namesOf = (stacks: readonly PlacedStack[]): string => nameList(stacks.map(({ name }) => name));
const withoutRestart = (stacks: readonly PlacedStack[]) => stacks.filter(({ takeover }) => takeover !== null);

export function stackSteps({ stacks }: SpecWithStacks): readonly string[] {
  const names = withoutRestart(stacks).map(({ name }) => name);
  return [
    ...stacks.map((stack) => `write ${describeFiles(stack)}`),
    ...(names.length > 0 ? [`let the controller take over ${names.join(', ')} without restarting any task`] : []),
  ];
}

/** Long enough to commit the files and copy each secrets.env to the controller's server. */
const CONFIRMATION_TTL_MS = 86_400_000;

/** Passes the operator's "yes" on to the controller. Call it after the spec is saved: intents for unknown clusters are dropped. */
export async function confirmTakeovers(name: string, { stacks }: SpecWithStacks, context: DialogDeps): Promise<void> {
  const takeovers = stacks.flatMap(({ takeover }) => takeover ?? []);
  if (takeovers.length === 0) return;
  const reason = `take over ${namesOf(withoutRestart(stacks))}`;
  const until = context.clock.now() + CONFIRMATION_TTL_MS;
  await context.queueIntent(name, { kind: 'confirm-change', reason, until, takeovers });
}

/** Prints the operator's next steps after the files were written. */
export function printNextSteps(name: string, { stacks }: SpecWithStacks, context: DialogDeps): void {
  const confirmed = withoutRestart(stacks);
  if (confirmed.length > 0)
    context.print(
      `The takeover of ${namesOf(confirmed)} is confirmed for 24 hours, unless the files or the services change. Follow it with: ${SKEP.status(name)}`,
    );
  const held = stacks.filter(({ isStack, takeover }) => isStack && takeover === null);
  if (held.length > 0)
    context.print(
      `Taking over ${namesOf(held)} restarts tasks, so each needs its own confirmation. ${SKEP.status(name)} shows the commands.`,
    );
  if (stacks.some(({ env }) => env !== null))
    context.print(
      'Git ignores each secrets.env. If skep runs elsewhere, copy these files to the same directories there, readable by the user that runs skep. Until then, their stacks are held.',
    );
  const standalone = stacks.filter(({ isStack }) => !isStack);
  if (standalone.length > 0)
    context.print(
      `Docker cannot add a running service to a stack. For next steps, see the compose files of ${nameList(standalone.map((stack) => stack.name))}.`,
    );
}
