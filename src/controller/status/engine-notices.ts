import { compareVersions } from '../../base/versions.ts';
import { SKEP } from '../../model/commands.ts';
import type { Desired } from '../../model/desired.ts';
import { type Advice, commandStep, remediedBy } from '../../model/diagnosis.ts';
import { engineVersionMismatch } from '../../model/hosts/stale-engine.ts';
import { isOutdated } from '../../model/machine-hash.ts';
import type { Observed } from '../../model/observed.ts';
import { traitsOf, usesExistingMachines } from '../../model/provider-traits.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { Notice } from '../../model/status/status.ts';
import { engineBugOf } from '../../model/swarm/engine-bugs.ts';
import { nodesOf } from '../plan/nodes.ts';

/** Maximum number of nodes named in a message. */
const MAX_NAMES_LISTED = 5;

const swarmOf = ({ swarm }: Observed) => (swarm.ok ? swarm.value : null);

function listOf(names: readonly string[]): string {
  const omitted = names.length - MAX_NAMES_LISTED;
  return `${names.slice(0, MAX_NAMES_LISTED).join(', ')}${omitted > 0 ? ` and ${omitted} more` : ''}`;
}

/** Reports the nodes whose engine differs from the declared version, unless skep is going to replace or upgrade them. */
export function engineVersionNotices(
  observed: Observed,
  desired: Desired | null,
  record: ClusterRecord | null,
): Notice[] {
  const declared = desired?.spec.spec.engine.version ?? null;
  if (desired === null || declared === null || !observed.infrastructure.ok) return [];
  const nodes = nodesOf(observed.infrastructure.value, swarmOf(observed), desired.pools);
  const differing = nodes.flatMap(({ machine, member, pool }) => {
    if (!member || !pool || machine.stale || isOutdated(machine, pool, record)) return [];
    // The swarm learns of an upgrade later than the engine reports it.
    const version = /^\d+(\.\d+)+/.exec(machine.engine?.version ?? member.engineVersion)?.[0];
    return version && engineVersionMismatch({ version }, declared) ? [{ name: machine.id, version }] : [];
  });
  const newest = differing
    .map(({ version }) => version)
    .sort(compareVersions)
    .at(-1);
  if (newest === undefined) return [];
  const running = listOf(differing.map(({ name, version }) => `${name} runs ${version}`));
  return [
    {
      kind: 'OtherEngine',
      what: `the spec declares Docker ${declared}, but ${running}`,
      ...remediedBy(remediationOf(desired, newest)),
    },
  ];
}

/** @param newest the newest of the versions that differ from the declared one */
function remediationOf({ cluster, spec }: Desired, newest: string): Advice {
  const declared = spec.spec.engine.version;
  const image = traitsOf(spec).engineOf(spec);
  if (image !== null)
    return `nodes run the version in their image, ${image}. Use an image with the declared version: spec.local.image: docker:${declared}-dind`;
  if (spec.spec.aws?.template)
    return `the custom template decides the version. Install Docker ${declared} there, or remove spec.engine.version`;
  // The controller refuses a version with a known bug.
  const bug = engineBugOf(newest);
  const edit = SKEP.update(cluster, 'engine.version', bug ? (bug.better ?? bug.until) : newest);
  const target = bug ? `a version without the known bug of ${newest}` : 'the running version';
  if (usesExistingMachines(spec.spec.provider))
    return commandStep(
      `declare ${target}, which also upgrades servers with an older one: `,
      edit,
      '; or remove spec.engine.version to manage Docker yourself',
    );
  return commandStep(
    `Docker came with the machine image, or was changed on the node. Use an image with Docker ${declared} or without Docker; or declare ${target}, which replaces the machines: `,
    edit,
  );
}

export function engineBugNotices(observed: Observed, desired: Desired | null): Notice[] {
  const members = swarmOf(observed)?.members ?? [];
  const isLocal = desired !== null && traitsOf(desired.spec).engineOf(desired.spec) !== null;
  return [...new Set(members.map(({ engineVersion }) => engineVersion))].sort().flatMap((version): Notice[] => {
    const bug = engineBugOf(version);
    const affected = members.filter(
      (member) => member.engineVersion === version && (member.manager !== null || !bug?.isOfManagers),
    );
    if (bug === null || affected.length === 0) return [];
    const recommendedVersion = bug.better ?? bug.until;
    const message = `Docker ${version} ${bug.description}; affected nodes: ${listOf(affected.map(({ hostname }) => hostname))}`;
    const remediation = isLocal
      ? `spec.local.image: docker:${recommendedVersion}-dind`
      : `spec.engine.version: ${recommendedVersion}`;
    return [{ kind: 'HarmfulEngine', what: message, ...remediedBy(`set ${remediation}, or a newer version`) }];
  });
}
