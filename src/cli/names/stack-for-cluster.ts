import { badInput } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { Fleet } from '../../report/status-files.ts';
import { allLocatedSpecs, readSpecDirectory } from '../../spec-files/spec-files.ts';

/** For `skep status NAME`, where no cluster with this name has a status. Throws if it is the name of a stack instead. */
export async function assertNotAStack(name: string, fleet: Fleet, specs: string): Promise<void> {
  const documents = allLocatedSpecs(await readSpecDirectory(specs).catch(() => [])).map(({ document }) => document);
  if (documents.some((document) => document.name === name)) return;
  const cluster =
    fleet.clusters.find(({ status }) => status.stacks?.some((stack) => stack.name === name))?.metadata.name ??
    documents.find(({ spec }) => spec?.spec.stacks?.some((stack) => stack.name === name))?.name;
  if (cluster)
    throw badInput(`${name} is a stack of the cluster ${cluster}. To see its status, run: ${SKEP.status(cluster)}`);
}
