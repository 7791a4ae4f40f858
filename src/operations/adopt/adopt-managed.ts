import { relative } from 'node:path';
import { badInput, EXIT } from '../../base/exit.ts';
import type { Paths } from '../../model/paths.ts';
import type { Provider } from '../../providers/provider.ts';
import { findClusterSpec } from '../../spec-files/find-spec.ts';
import { saveSpec } from '../../spec-files/save-spec.ts';
import type { DialogDeps } from '../dialog.ts';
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
  { isDryRun, confirmation }: { readonly isDryRun: boolean; readonly confirmation: string | undefined },
  paths: Paths,
  context: DialogDeps,
): Promise<number> {
  const { file, document } = await findClusterSpec(name, paths);
  const { spec } = document;
  if (spec === null) throw badInput(`${file.shown} has errors: fix them first`);
  const discovered = await withStacks({ name, spec, path: file.path, text: file.text }, provider, context);
  printStackWarnings(discovered, context);
  if (discovered.stacks.length === 0) {
    if (discovered.skipped.length === 0) context.print(`Nothing runs in ${name} that is missing from its spec.`);
    return discovered.skipped.length === 0 ? EXIT.success : EXIT.failure;
  }
  if (isDryRun) {
    showStacks(discovered, context);
    return EXIT.success;
  }
  const relativePath = relative(context.cwd, file.path);
  const steps = [
    ...stackSteps(discovered),
    ...(discovered.text === file.text
      ? []
      : [`declare the stacks in ${relativePath.startsWith('..') ? file.path : relativePath}`]),
  ];
  await context.confirmSteps({ name, steps, confirmation });
  await writeStacks(file.path, discovered.stacks);
  await saveSpec({ path: file.path, shown: file.shown, before: file.text, after: discovered.text, name });
  await confirmTakeovers(name, discovered, context);
  await context.warnIfNoController();
  printNextSteps(name, discovered, context);
  return EXIT.success;
}
