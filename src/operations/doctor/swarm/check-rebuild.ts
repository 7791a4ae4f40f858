import { servicesNeedingBackup } from '../../../controller/plan/backups/method.ts';
import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import { SKEP } from '../../../model/commands.ts';
import { isShippedImage } from '../../../model/shipped-images.ts';
import { STACK_LABEL } from '../../../model/stack.ts';
import { isReleased } from '../../../model/stack-source.ts';
import type { ClusterStatus } from '../../../model/status/status.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { nameList } from '../../../report/words.ts';
import type { SwarmFinding } from './finding.ts';
import type { RebuildInputs } from './rebuild-inputs.ts';

/**
 * Lists what a rebuild from git and the restic repository would lack. `checkBackups` reports a cluster that has no
 * repository at all. Pure.
 */
export function checkRebuild(
  { metadata, spec }: ClusterSpec,
  allServices: readonly ServiceView[],
  status: Pick<ClusterStatus, 'backups' | 'stacks'> | null,
  { external, untracked, unread, uncommitted = [] }: RebuildInputs,
): readonly SwarmFinding[] {
  // skep's own services, such as the twin of a restore, are temporary.
  const services = allServices.filter(({ labels }) => labels[LABEL.kind] === undefined);
  if (services.length === 0 && !spec.stacks) return [];
  const namesOf = (predicate: (service: ServiceView) => boolean) => services.filter(predicate).map(({ name }) => name);
  const own = spec.stacks?.map(({ name }) => name) ?? [];
  // An installed controller also has the entries of other repositories.
  const otherStacks = (status?.stacks ?? []).filter(
    ({ name, hash }) => spec.controller && hash !== null && !own.includes(name),
  );
  const others = otherStacks.map(({ name }) => name);
  const stacks = new Set<string | undefined>([...own, ...others]);
  const backups = status?.backups ?? [];
  const backedUp = backups
    .filter(({ lastGoodAt, snapshot }) => lastGoodAt !== null || snapshot)
    .map((backup) => backup.service);
  const withData = spec.backups
    ? [...new Set([...servicesNeedingBackup(services), ...backups.map((backup) => backup.service)])]
    : [];
  const isBackedUp = (name: string): boolean => {
    const backedUpSources = services
      .filter((service) => backedUp.includes(service.name))
      .flatMap(({ localData }) => localData);
    const sources = services.find((service) => service.name === name)?.localData ?? [];
    return (
      backedUp.includes(name) || (sources.length > 0 && sources.every((source) => backedUpSources.includes(source)))
    );
  };
  const findings = [
    ...missingFinding(
      'data that has no good backup',
      withData.filter((name) => !isBackedUp(name)),
      'set the label skep.backup on these services, and check that a backup succeeds: docs/guides/backups.md',
    ),
    ...missingFinding(
      'external secrets and configs',
      external,
      'store their values outside the swarm, or declare them with file: and encrypt the files with sops',
    ),
    ...missingFinding(
      'files that git ignores or does not track',
      untracked ?? [],
      'commit them, encrypting secrets with sops, or keep a copy on another machine',
    ),
    ...missingFinding(
      'the secrets, including external secrets and configs, of released stacks',
      [...(spec.stacks ?? []).filter(isReleased), ...otherStacks.filter(({ release }) => release)].map(
        ({ name }) => name,
      ),
      `releases are not backed up, so run ${SKEP.saveSecrets(metadata.name)} after each change, and store that copy and any external values in a password manager`,
    ),
    ...missingFinding('the uncommitted entries of stacks', uncommitted, 'commit the cluster spec'),
    ...missingFinding(
      'images that no registry confirmed at deployment',
      services.flatMap(({ image, digests = [] }) =>
        image !== undefined && digests.length === 0 && !isShippedImage(image) ? image : [],
      ),
      'push them to a registry that runs outside this swarm',
    ),
    ...missingFinding(
      'the built images of services',
      namesOf(({ image }) => isShippedImage(image)),
      `retain the source code, so that ${SKEP.deploy()} can build them again, or store them in a registry with --push`,
    ),
    ...missingFinding(
      'services that no stack in spec.stacks declares',
      namesOf(({ labels }) => !stacks.has(labels[STACK_LABEL])),
      'add their compose files to spec.stacks: docs/guides/stacks.md',
    ),
    ...(untracked === null ? [unknownFinding('the cluster spec is not in a git repository that skep can read')] : []),
    ...(others.length > 0 ? [unknownFinding(describeOtherStacks(others, metadata.name))] : []),
    ...unread.map(unknownFinding),
  ];
  if (findings.length > 0 || !spec.backups) return findings;
  const excluded = namesOf(({ labels, localData }) => labels[LABEL.backup] === 'none' && localData.length > 0);
  const except = excluded.length > 0 ? `, except the data of ${nameList(excluded)} (skep.backup: none)` : '';
  return [{ check: 'rebuild', level: 'ok', saw: `git and the backups cover all services${except}` }];
}

const describeOtherStacks = (stacks: readonly string[], cluster: string): string =>
  `this spec has no entry for ${stacks.join(', ')}. Run ${SKEP.doctor(cluster)} in each repository of the cluster`;

function missingFinding(category: string, names: readonly string[], remediation: string): readonly SwarmFinding[] {
  if (names.length === 0) return [];
  const message = `a rebuild would lack ${category}: ${[...new Set(names)].sort().join(', ')}`;
  return [{ check: 'rebuild', level: 'warning', saw: message, remediations: [{ description: remediation }] }];
}

const unknownFinding = (reason: string): SwarmFinding => ({
  check: 'rebuild',
  level: 'warning',
  saw: `cannot tell which files or secrets a rebuild would lack: ${reason}`,
});
