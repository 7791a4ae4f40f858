import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { badInput } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { usesExistingMachines } from '../../model/provider-traits.ts';
import { isAlive, readController, readStatus } from '../../report/status-files.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { type InstalledCluster, mentionsRunsOn } from './installed-clusters.ts';

/** Stores the ID of the installed controller whose status was last copied to the local status directory. */
export const mirroredFromFile = (cluster: string, { state }: Paths): string => join(state, 'mirrored', cluster);

/** The errors of the files that seem to declare a cluster whose controller runs elsewhere: this one, or any. */
export async function remoteSpecErrors(cluster: string | undefined, { specs }: Paths): Promise<readonly string[]> {
  if (!(await mentionsRunsOn(specs))) return [];
  const { formatValidationErrors, readSpecDirectory, specsNamed, validationErrorsIn } = await import(
    '../../spec-files/spec-files.ts'
  );
  const files = await readSpecDirectory(specs);
  const named = cluster === undefined ? [] : specsNamed(files, cluster);
  if (named.some(({ document }) => document.spec)) return [];
  // After a syntax error, the file's documents have no names.
  const candidates =
    named.length > 0 ? named.map(({ file }) => file) : files.filter(({ text }) => text.includes(cluster ?? ''));
  return formatValidationErrors(candidates.filter(({ text }) => text.includes('runsOn')).flatMap(validationErrorsIn));
}

/**
 * Call before a command reports a current status. A spec with errors does not lead to its controller, and the local
 * status is then an old copy. Refuses if the command names that cluster, and warns if it covers all.
 * @returns whether it warned about such a spec
 */
export async function checkStatusIsCurrent(
  cluster: string | undefined,
  installed: readonly InstalledCluster[],
  paths: Paths,
  context: CliContext,
): Promise<boolean> {
  // On a controller's own server, the status directory is the original.
  if (isAlive(await readController(paths.status), context.clock.now())) return false;
  const errors = await remoteSpecErrors(cluster, paths);
  if (errors.length > 0) {
    const message = [
      'A spec has errors, so skep cannot find its controller or fetch its current status:',
      ...errors,
    ].join('\n');
    if (cluster !== undefined) throw badInput(message);
    printStderr(context, message);
    return true;
  }
  const mirrored = cluster === undefined ? await readdir(mirroredFromFile('', paths)).catch(() => []) : [cluster];
  for (const name of mirrored.filter((each) => installed.every(({ name: other }) => other !== each))) {
    const lost = await describeLostRoute(name, paths);
    if (lost !== null) printStderr(context, lost);
  }
  return false;
}

/**
 * Call before a request is queued on this computer. Refuses if the cluster seems to be managed from its managers,
 * although the local spec does not say so: the request would wait here, and run when a local controller next starts.
 */
export async function assertNotMisrouted(cluster: string, paths: Paths, { clock }: CliContext): Promise<void> {
  const errors = await remoteSpecErrors(cluster, paths);
  if (errors.length > 0)
    throw badInput(
      [`Nothing was sent. The spec of ${cluster} has errors, so skep cannot find its controller:`, ...errors].join(
        '\n',
      ),
    );
  const lost = await describeLostRoute(cluster, paths);
  if (lost !== null && !isAlive(await readController(paths.status), clock.now()))
    throw badInput(`Nothing was sent. ${lost}`);
}

/** For a cluster without a spec that leads to an installed controller. Null unless its status came from one. */
async function describeLostRoute(cluster: string, paths: Paths): Promise<string | null> {
  const mirroredFrom = await readFile(mirroredFromFile(cluster, paths), 'utf8').catch(() => null);
  const file = mirroredFrom === null ? null : await readStatus(paths.status, cluster);
  if (!file || mirroredFrom !== file.status.controller?.id) return null;
  if (!usesExistingMachines(file.status.provider))
    return `No spec in ${paths.specs} leads to the controller of ${cluster}, so the status here is an old copy. The cluster may still run on AWS, and be billed. Restore its spec, or delete it: ${SKEP.rmInRegion(cluster, 'REGION')}`;
  return `The last status of ${cluster} came from its managers, but the spec in ${paths.specs} does not set spec.controller.runsOn: Managers. Update your checkout. If skep no longer runs on the managers, start ${SKEP.run()} first.`;
}
