import type { RenderedStack } from '../../compose/render.ts';
import { settingsOf } from '../../compose/service-settings.ts';
import { composeKeyOf } from '../../model/compose-key.ts';
import type { ServiceVersions } from '../../model/stack.ts';
import type { ReleaseResult } from './rollback-source.ts';

/**
 * The settings of each version of a stack's services, by which the planner names what a rollback changes. They derive
 * from secret values, so they exist only in memory. A new controller reads them from the saved releases.
 */

/** Besides the releases: a service may still have the version of files that failed, and have changed since. */
const MAX_OTHER_DEPLOYMENTS = 5;

/** A saved deployment by its hash or, with `service`, by the hash of that service's version. */
interface Saved {
  readonly hash: string;
  readonly service?: string;
}
type Load = (saved: Saved) => Promise<ReleaseResult>;

/** @param onLoaded called once releases have been read. That happens in the background, so that it delays no healing. */
export function createServiceVersions(onLoaded: () => void) {
  /** By the hash with which the deployment was found, oldest first. */
  const known = new Map<string, ServiceVersions>();
  let isLoading = false;

  async function loadAll(stack: string, missing: readonly Saved[], load: Load) {
    isLoading = true;
    for (const saved of missing) {
      const result = await load(saved);
      if ('rendered' in result || result.isGone)
        known.set(saved.hash, 'rendered' in result ? versionsIn(stack, result.rendered) : {});
      else break;
    }
    isLoading = false;
    if (missing.some(({ hash }) => known.has(hash))) onLoaded();
  }

  /** @param load reads a saved release, and never rejects. Null if the swarm is out of reach. */
  return function observe(
    stack: string,
    files: RenderedStack,
    needed: readonly Saved[],
    load: Load | null,
  ): ServiceVersions {
    if (!known.has(files.desired.hash)) known.set(files.desired.hash, versionsIn(stack, files));
    const others = [...known.keys()].filter((hash) => !needed.some((saved) => saved.hash === hash));
    for (const hash of others.slice(0, -MAX_OTHER_DEPLOYMENTS)) known.delete(hash);
    const versions: ServiceVersions = Object.assign({}, ...known.values());
    const missing = needed.filter(({ hash, service }) => !known.has(hash) && !(service && hash in versions));
    if (load && missing.length > 0 && !isLoading) void loadAll(stack, missing, load);
    return versions;
  };
}

const versionsIn = (stack: string, { file, desired }: RenderedStack): ServiceVersions =>
  Object.fromEntries(
    desired.services.map(({ name, hash }) => [hash, settingsOf(stack, composeKeyOf(name, stack), file)]),
  );
