import type { RenderedStack } from '../../compose/render.ts';
import { settingsOf } from '../../compose/service-settings.ts';
import type { ServiceVersions } from '../../model/stack.ts';
import type { ReleaseResult } from './rollback-source.ts';

/**
 * The settings of each version of a stack's services, by which the planner names what a rollback changes. They derive
 * from secret values, so they exist only in memory. A new controller reads them from the saved releases.
 */

/** Besides the releases: a service may still have the version of files that failed, and have changed since. */
const MAX_OTHER_DEPLOYMENTS = 5;

/** @param onLoaded called once releases have been read. That happens in the background, so that it delays no healing. */
export function createServiceVersions(onLoaded: () => void) {
  /** By the hash of the deployment, oldest first. */
  const known = new Map<string, ServiceVersions>();
  let isLoading = false;

  async function loadAll(stack: string, hashes: readonly string[], load: (hash: string) => Promise<ReleaseResult>) {
    isLoading = true;
    for (const hash of hashes) {
      const result = await load(hash);
      if ('rendered' in result || result.isGone)
        known.set(hash, 'rendered' in result ? versionsIn(stack, result.rendered) : {});
      else break;
    }
    isLoading = false;
    if (hashes.some((hash) => known.has(hash))) onLoaded();
  }

  /** @param load reads a saved release, and never rejects. Null if the swarm is out of reach. */
  return function observe(
    stack: string,
    files: RenderedStack,
    releases: readonly string[],
    load: ((hash: string) => Promise<ReleaseResult>) | null,
  ): ServiceVersions {
    if (!known.has(files.desired.hash)) known.set(files.desired.hash, versionsIn(stack, files));
    const others = [...known.keys()].filter((hash) => !releases.includes(hash));
    for (const hash of others.slice(0, -MAX_OTHER_DEPLOYMENTS)) known.delete(hash);
    const missing = releases.filter((hash) => !known.has(hash));
    if (load && missing.length > 0 && !isLoading) void loadAll(stack, missing, load);
    return Object.assign({}, ...known.values());
  };
}

const versionsIn = (stack: string, { file, desired }: RenderedStack): ServiceVersions =>
  Object.fromEntries(
    desired.services.map(({ name, hash }) => [hash, settingsOf(stack, name.slice(stack.length + 1), file)]),
  );
