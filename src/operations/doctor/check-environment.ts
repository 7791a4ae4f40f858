import type { DoctorFinding } from '../../model/finding.ts';
import type { DirectoryFacts, EnvironmentFacts, ProgramVersion } from './environment-facts.ts';
import { errorFinding, ok, warning } from './local-cluster.ts';

/** The Docker version that introduced `docker stack config`. */
const MIN_CLIENT_MAJOR_FOR_STACKS = 23;

/**
 * Checks the external programs and the directories that skep uses.
 * @param hasStacks whether any cluster spec declares compose stacks
 */
export function checkEnvironment(
  { dockerClient, git, directories }: EnvironmentFacts,
  hasStacks: boolean,
): readonly DoctorFinding[] {
  return [
    hasFailed(dockerClient) ? unchecked('docker-client', dockerClient) : checkDockerClient(dockerClient, hasStacks),
    hasFailed(git)
      ? unchecked('git', git)
      : git === null
        ? warning(
            'git',
            'git not found on the PATH',
            'install git, which skep needs to detect an outdated checkout of the specs',
          )
        : ok('git', git),
    ...directories.map(checkDirectory),
  ];
}

const hasFailed = (version: ProgramVersion): version is { readonly failure: string } =>
  typeof version === 'object' && version !== null;

const unchecked = (check: DoctorFinding['check'], { failure }: { readonly failure: string }): DoctorFinding =>
  warning(check, `not checked: ${failure}`, 'check that this user can run the binary');

function checkDockerClient(version: string | null, hasStacks: boolean): DoctorFinding {
  const notFound = 'docker not found on the PATH';
  if (!hasStacks)
    return version === null
      ? warning('docker-client', notFound, 'install docker-cli; only stacks, skep docker and connect need it')
      : ok('docker-client', version);
  const major = Number(/version (\d+)/.exec(version ?? '')?.[1]);
  if (version !== null && major >= MIN_CLIENT_MAJOR_FOR_STACKS) return ok('docker-client', version);
  const remediation = `install docker-cli ${MIN_CLIENT_MAJOR_FOR_STACKS} or later where skep runs`;
  if (version !== null && Number.isNaN(major))
    return warning('docker-client', `${version}: cannot determine whether this version can deploy stacks`, remediation);
  return errorFinding('docker-client', `${version ?? notFound}: no stack can be deployed`, remediation);
}

/** File systems with unreliable SQLite locking (sqlite.org/faq.html, question 5), by their Linux names. */
const NETWORK_FILESYSTEMS = new Set(['nfs', 'smb', 'cifs', 'afs', 'ceph', '9p']);

function checkDirectory({ role, path, writable, exists, filesystem }: DirectoryFacts): DoctorFinding {
  const message = `${role}: ${path}${exists ? '' : ' (not created yet)'}${filesystem === null ? '' : ` on ${filesystem}`}`;
  if (!writable && role !== 'specs')
    return errorFinding(
      'directories',
      `${message} is not writable`,
      `grant this user write permission, or specify another directory: --${role}`,
    );
  if (role !== 'specs' && filesystem !== null && NETWORK_FILESYSTEMS.has(filesystem)) {
    const remediation = `use a directory on a local disk: --${role}`;
    return errorFinding(
      'directories',
      `${message}: the lease and the history are SQLite files, and locking is unreliable on this file system`,
      remediation,
    );
  }
  if (role !== 'specs' && filesystem === 'fuse') {
    const caveat = 'the lease and the history are SQLite files, and locking may be unreliable on this file system';
    return warning('directories', `${message}: ${caveat}`, `to be safe, use a local disk: --${role}`);
  }
  if (!writable)
    return warning(
      'directories',
      `${message} is not writable`,
      'npm start, create and scale need write permission for this directory',
    );
  return ok('directories', message);
}
