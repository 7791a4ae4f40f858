import type { Paths } from '../../model/paths.ts';
import { isReleased } from '../../model/stack-source.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { findClusterSpec } from '../../spec-files/find-spec.ts';
import { readComposeServices } from '../../spec-files/set-image/compose-services.ts';

/**
 * The services that `given` may mean in a command that only edits files. Such a command has no current status, so the
 * spec decides which stacks exist. Only the controller has the files of a released stack, which may therefore have any
 * service, unless the last known status lists them.
 */
export async function declaredServices(
  cluster: string,
  given: string,
  status: ClusterStatus | undefined,
  paths: Paths,
): Promise<readonly { readonly name: string; readonly stack: string }[]> {
  const located = await findClusterSpec(cluster, paths);
  const entries = located.document.spec?.spec.stacks ?? [];
  if ([...entries, ...(status?.stacks ?? [])].some(({ name }) => given.startsWith(`${name}_`))) return [];
  const released = entries.filter(isReleased).flatMap(({ name: stack }) => {
    const known = status?.stacks?.find(({ name }) => name === stack)?.services ?? [];
    return known.length > 0 ? known.map(({ name }) => ({ name, stack })) : { name: `${stack}_${given}`, stack };
  });
  const inFiles = await readComposeServices(located, paths.specs);
  return [...released, ...inFiles.map(({ name, key }) => ({ name, stack: name.slice(0, -key.length - 1) }))];
}
