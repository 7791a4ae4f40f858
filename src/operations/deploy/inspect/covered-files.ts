import type { Caller } from '../../../base/caller.ts';
import { lastLine } from '../../../base/tail.ts';
import type { DeployDraft } from '../deploy-plan.ts';
import { type InspectedImages, pathsWithFiles } from './built-image.ts';
import { mayBeRunning, translateDraft } from './proposed-stack.ts';

/**
 * Docker fills a new volume from the image, and never again, so static files there stay those of the first release. Warns
 * only for a new service, because nothing shows that the service refreshes them itself.
 */
export async function coveredFilesWarnings(
  draft: DeployDraft,
  images: InspectedImages,
  caller: Caller,
): Promise<readonly string[]> {
  const { project } = translateDraft(draft);
  const warnings: string[] = [];
  for (const [key, { Id: id }] of images) {
    const { volumes = [] } = project.services.get(key)?.value ?? {};
    const targets = volumes.flatMap(({ type, source, target }) => (type === 'volume' && source ? target : []));
    if (targets.length === 0 || mayBeRunning(draft, key)) continue;
    const covered = await pathsWithFiles(id, targets, caller).catch((error: Error) => {
      caller.signal.throwIfAborted();
      warnings.push(`whether a volume hides files of the image of ${key} is unknown: ${lastLine(error.message)}`);
      return [];
    });
    for (const target of covered)
      warnings.push(
        `${project.locate(['services', key, 'volumes'], target)}: service ${key}: as under Compose, the volume at ${target} gets the image's files only once. If releases change them, as static files, have the service's command write them there`,
      );
  }
  return warnings;
}
