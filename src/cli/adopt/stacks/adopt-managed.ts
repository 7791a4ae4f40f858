import { relative } from 'node:path';
import type { Paths } from '../../../model/paths.ts';
import type { Provider } from '../../../providers/provider.ts';
import { print } from '../../command.ts';
import { confirmSteps } from '../../confirm-steps.ts';
import type { CliContext } from '../../context.ts';
import { findClusterSpec } from '../../edit/find-spec.ts';
import { saveSpec } from '../../edit/save-spec.ts';
import { badInput, EXIT } from '../../exit.ts';
import { writeStacks } from './place-stacks.ts';
import {
  confirmTakeovers,
  printNextSteps,
  printStackWarnings,
  showStacks,
  stackSteps,
  withStacks,
} from './with-stacks.ts';

/** Writes the stacks of a cluster that skep already manages. Only the controller changes the swarm, when it takes them over. */
export async function adoptStacksOfManagedCluster(
  name: string,
  provider: Provider,
  { isShown, said }: { readonly isShown: boolean; readonly said: string | undefined },
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const { file, document } = await findClusterSpec(name, paths);
  const { spec } = document;
  if (spec === null) throw badInput(`${file.shown} has errors: fix them first`);
  const found = await withStacks({ name, spec, path: file.path, text: file.text }, provider, context);
  printStackWarnings(found, context);
  if (found.stacks.length === 0) {
    if (found.left.length === 0) print(context, `Nothing runs in ${name} that is missing from its spec.`);
    return found.left.length === 0 ? EXIT.asWanted : EXIT.trouble;
  }
  if (isShown) {
    showStacks(found, context);
    return EXIT.asWanted;
  }
  const near = relative(context.cwd, file.path);
  const steps = [
    ...stackSteps(found),
    ...(found.text === file.text ? [] : [`declare the stacks in ${near.startsWith('..') ? file.path : near}`]),
  ];
  await confirmSteps({ name, steps, said }, context);
  await writeStacks(file.path, found.stacks);
  await saveSpec({ path: file.path, shown: file.shown, before: file.text, after: found.text, name });
  await confirmTakeovers(name, found, paths, context);
  printNextSteps(name, found, context);
  return EXIT.asWanted;
}
