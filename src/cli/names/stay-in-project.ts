import { dirname } from 'node:path';
import { badInput } from '../../base/exit.ts';
import { diskEntries } from '../../compose/project/entries.ts';
import { readProject } from '../../compose/read-project.ts';
import type { StackFile } from '../../compose/stack-file.ts';
import { isDeclaredDatabase } from '../../compose/translate/update-order.ts';
import type { Paths } from '../../model/paths.ts';
import { networksOf } from '../../operations/deploy/inspect/network-names.ts';
import { loadPreviousStack } from '../../operations/deploy/previous-stack.ts';
import { printable } from '../../report/printable.ts';
import { entryIn } from '../../spec-files/delivery/releases.ts';
import type { CliContext } from '../context.ts';
import { type ProjectStacks, readProjectStacks } from './project-stacks.ts';

/**
 * Throws if a short name leads from the working directory's project to another project's service, unless this project
 * uses that service: its stack is under `after`, or it is a database on one of this project's networks.
 * @param stacks all stacks of the cluster
 */
export async function assertInProject(
  { stack, given }: { readonly stack: string; readonly given: string },
  stacks: readonly string[],
  cluster: string,
  paths: Paths,
  context: CliContext,
): Promise<void> {
  if (context.env.SKEP_INSTALLED) return;
  const found = await readProjectStacks(stacks, [stack], cluster, paths, context);
  if (!found) return;
  const project = found.certain.length > 0 ? { ...found, own: found.certain } : found;
  const { own, located, controller } = project;
  if (own.length === 0 || own.includes(stack)) return;
  const entries = own.flatMap((name) => [entryIn(located, name), entryIn(controller?.located ?? null, name)]);
  if (entries.some((entry) => entry?.after.includes(stack))) return;
  const [key = ''] = given.split('.');
  if (await isSharedDatabase(stack, key, project, paths, context)) return;
  throw badInput(
    printable(
      `This project (${own.join(', ')}) has no service ${key}. If you mean the one of stack ${stack}, use its full name: ${stack}_${given}`,
    ),
  );
}

async function isSharedDatabase(stack: string, key: string, project: ProjectStacks, paths: Paths, context: CliContext) {
  const read = (name: string) => readStackFile(name, project, paths, context);
  const file = await read(stack);
  const service = file?.services[key];
  if (!file || !service || !isDeclaredDatabase(service, file)) return false;
  const attached = networksOf({ name: stack, file }).filter((network) =>
    Object.hasOwn(service.networks ?? { default: null }, network.key),
  );
  for (const name of project.own) {
    const networks = networksOf({ name, file: (await read(name)) ?? { services: {} } });
    if (networks.some((network) => attached.some((other) => other.name === network.name))) return true;
  }
  return false;
}

/** The controller's version of a stack, or else the local one. It lacks what could not be loaded. */
async function readStackFile(
  name: string,
  { located, controller }: ProjectStacks,
  { specs }: Paths,
  context: CliContext,
): Promise<StackFile | null> {
  const deployed = entryIn(controller?.located ?? null, name);
  if (controller?.located && deployed) {
    const directory = dirname(controller.located.file.path);
    const source = deployed.released ? controller.releaseOf(name) : null;
    return source
      ? (await loadPreviousStack({ located: controller.located, entry: deployed, source }, directory, context)).file
      : readProject(deployed, directory, controller.read).file;
  }
  const entry = entryIn(located, name);
  return entry ? readProject(entry, dirname(located.file.path), diskEntries(specs)).file : null;
}
