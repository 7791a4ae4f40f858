import { compareVersions } from '../../base/versions.ts';
import { engineVersionMismatch, isNewerThanDeclared } from '../../model/hosts/stale-engine.ts';
import { engineBugOf } from '../../model/swarm/engine-bugs.ts';
import { DEFAULT_DOCKER_SERIES, defaultReleaseAmong, seriesOf } from '../../model/swarm/engine-releases.ts';
import { assertNone, type InitFacts, refusal } from './facts.ts';

/** Chooses the Docker version that `skep init` installs. Pure. */

export interface EngineChoice {
  readonly version: string;
  /** Whether the spec declares a version. skep then holds the packages, and upgrades them only when the spec changes. */
  readonly isManaged: boolean;
}

type VersionFacts = Pick<InitFacts, 'located' | 'manager' | 'others' | 'requestedVersion'>;

const MAX_OFFERS_LISTED = 3;
const matches = (version: string, wanted: string): boolean => engineVersionMismatch({ version }, wanted) === null;
const declaredIn = ({ located }: VersionFacts): string | null => located?.document.spec?.spec.engine.version ?? null;

/** The manager's engine comes first. */
function runningEngines({ manager, others }: VersionFacts): readonly { name: string; version: string }[] {
  const named = [manager, ...others].flatMap(({ name, engine }) => (engine ? { name, version: engine.version } : []));
  return [...named, ...manager.members.filter(({ name }) => named.every((each) => each.name !== name))];
}

/** The version that a server without Docker must get. Null if skep is free to choose. */
export function clusterVersionOf(facts: VersionFacts): string | null {
  const declared = declaredIn(facts);
  const running = runningEngines(facts)[0]?.version;
  if (declared !== null) return running !== undefined && isNewerThanDeclared(running, declared) ? running : declared;
  return running ?? facts.requestedVersion;
}

/** Throws with all reasons if the servers cannot get one version. */
export function chooseEngine(facts: InitFacts): EngineChoice {
  const fixed = clusterVersionOf(facts);
  if (fixed !== null) assertCompatible(facts, fixed);
  const offers = [...facts.offers.values()];
  const common = offers[0]?.versions.filter((each) => offers.every(({ versions }) => versions.includes(each))) ?? [];
  const version = fixed ?? defaultReleaseAmong(common);
  assertNone(installationProblems(facts, version));
  if (version === undefined) throw refusal(['no server reported which Docker versions it offers']);
  return { version, isManaged: facts.located ? declaredIn(facts) !== null : installsEveryEngine(facts) };
}

/** An interrupted run may have installed some of them. */
function installsEveryEngine({ manager, others }: InitFacts): boolean {
  const named = [manager, ...others];
  return (
    named.every(({ needsEngine, hasOwnEngine }) => needsEngine || hasOwnEngine) &&
    manager.members.every(({ id }) => named.some(({ engine }) => engine?.nodeId === id))
  );
}

/** The controller would upgrade an engine that is older than the spec. Releases of one series work together. */
function assertCompatible(facts: InitFacts, version: string): void {
  const { requestedVersion: requested } = facts;
  const declared = declaredIn(facts);
  const running = runningEngines(facts);
  const fits = (engine: { readonly version: string }): boolean =>
    seriesOf(engine.version) === seriesOf(version) &&
    (declared === null || matches(engine.version, declared) || isNewerThanDeclared(engine.version, declared));
  if ((requested === null || matches(version, requested)) && running.every(fits)) return;
  if (running.every(fits))
    throw refusal([
      `the cluster has Docker ${version}, and a new server gets the same version, not ${requested}: omit --docker-version`,
    ]);
  const versions = [
    ...running.map((engine) => `${engine.version} on ${engine.name}`),
    ...(declared ? [`${declared} in the spec`] : []),
    ...(requested ? [`${requested} in --docker-version`] : []),
  ];
  const remedy = facts.replacement?.rebuild
    ? 'install the same version there, or change spec.engine.version'
    : 'install the same version on all servers';
  throw refusal([
    `Docker versions differ (${versions.join(', ')}), and this command changes no running engine: ${remedy}`,
  ]);
}

/** @param version undefined if the servers have no release of the default series in common */
function installationProblems(facts: InitFacts, version: string | undefined): readonly string[] {
  const isFixedByCluster = declaredIn(facts) !== null || runningEngines(facts).length > 0;
  const inCluster = facts.replacement?.rebuild
    ? 'Set spec.engine.version to one of those'
    : 'A new server gets the version of the others, so upgrade those first: see docs/guides/hosts.md#upgrade-docker';
  const remedy = isFixedByCluster ? inCluster : 'Choose a version with --docker-version';
  return [facts.manager, ...facts.others].flatMap(({ name, route }) => {
    const offers = facts.offers.get(route.ssh);
    if (!offers) return [];
    const { versions, unread, problem } = offers;
    if (version !== undefined && versions.some((each) => matches(each, version)))
      return problem === null ? [] : `${name}: ${problem}`;
    const usable = versions.filter((each) => engineBugOf(each) === null).sort((a, b) => compareVersions(b, a));
    const wanted =
      version ?? `${DEFAULT_DOCKER_SERIES} in a release that has no known Swarm bug and that all servers can get`;
    const available = usable.slice(0, MAX_OFFERS_LISTED).join(', ') || 'none';
    return `${name}: apt does not offer Docker ${wanted} (available: ${available}${unread ? `; ${unread}` : ''}). ${remedy}`;
  });
}
