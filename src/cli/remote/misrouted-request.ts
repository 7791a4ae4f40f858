import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { badInput } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { isAlive, readController, readStatus } from '../../report/status-files.ts';
import type { CliContext } from '../context.ts';
import { mentionsRunsOn } from './installed-clusters.ts';

/** Stores the ID of the installed controller whose status was last copied to the local status directory. */
export const mirroredFromFile = (cluster: string, { state }: Paths): string => join(state, 'mirrored', cluster);

/**
 * Call before a request is queued on this computer. Refuses if the cluster seems to be managed from its managers,
 * although the local spec does not say so: the request would wait here, and run when a local controller next starts.
 */
export async function assertNotMisrouted(cluster: string, paths: Paths, { clock }: CliContext): Promise<void> {
  if (await mentionsRunsOn(paths.specs)) {
    const { readSpecDirectory, specsNamed, validationErrorsIn } = await import('../../spec-files/spec-files.ts');
    const files = await readSpecDirectory(paths.specs);
    const named = specsNamed(files, cluster);
    // After a syntax error, the file's documents have no names.
    const candidates =
      named.length > 0 ? named.map(({ file }) => file) : files.filter(({ text }) => text.includes(cluster));
    const broken = candidates.find((file) => file.text.includes('runsOn') && validationErrorsIn(file).length > 0);
    if (broken && !named.some(({ document }) => document.spec))
      throw badInput(
        `The spec of ${cluster} has errors, so skep cannot find its controller. Nothing was sent. To list the errors: ${SKEP.validate(broken.path)}`,
      );
  }
  const mirroredFrom = await readFile(mirroredFromFile(cluster, paths), 'utf8').catch(() => null);
  if (mirroredFrom === null || mirroredFrom !== (await readStatus(paths.status, cluster))?.status.controller?.id)
    return;
  if (isAlive(await readController(paths.status), clock.now())) return;
  throw badInput(
    `The last status of ${cluster} came from its managers, but the spec in ${paths.specs} does not set spec.controller.runsOn: Managers. Nothing was sent. Update your checkout. If skep no longer runs on the managers, start ${SKEP.run()} first.`,
  );
}
