import type { Finding } from '../../model/finding.ts';
import type { DirectoryFacts, EnvironmentFacts, ProgramVersion } from './environment-facts.ts';
import { ok, trouble, warning } from './local-cluster.ts';

/** The Docker version that introduced `docker stack config`. */
const MIN_CLIENT_MAJOR_FOR_STACKS = 23;

/**
 * Checks the external programs and the directories that skep uses.
 * @param hasStacks whether any cluster spec declares compose stacks
 */
export function checkEnvironment(
  { dockerClient, git, directories }: EnvironmentFacts,
  hasStacks: boolean,
): readonly Finding[] {
  return [
    hasFailed(dockerClient) ? unchecked('docker-client', dockerClient) : checkDockerClient(dockerClient, hasStacks),
    hasFailed(git)
      ? unchecked('git', git)
      : git === null
        ? warning(
            'git',
            'no git program on the PATH',
            'install git; without it skep cannot tell an older commit of the specs from a newer one',
          )
        : ok('git', git),
    ...directories.map(checkDirectory),
  ];
}

const hasFailed = (version: ProgramVersion): version is { readonly failure: string } =>
  typeof version === 'object' && version !== null;

const unchecked = (check: Finding['check'], { failure }: { readonly failure: string }): Finding =>
  warning(check, `not checked: ${failure}`, 'make sure that the program runs for this user');

function checkDockerClient(version: string | null, hasStacks: boolean): Finding {
  const none = 'no docker program on the PATH';
  if (!hasStacks)
    return version === null
      ? warning('docker-client', none, 'install docker-cli; only stacks, skep docker and connect need it')
      : ok('docker-client', version);
  const major = Number(/version (\d+)/.exec(version ?? '')?.[1]);
  if (version !== null && major >= MIN_CLIENT_MAJOR_FOR_STACKS) return ok('docker-client', version);
  const cure = `install docker-cli ${MIN_CLIENT_MAJOR_FOR_STACKS} or later where skep runs`;
  if (version !== null && Number.isNaN(major))
    return warning('docker-client', `${version}: cannot tell whether this version can deploy stacks`, cure);
  return trouble('docker-client', `${version ?? none}: no stack can be deployed`, cure);
}

/** File systems with unreliable SQLite locking (sqlite.org/faq.html, question 5), by their Linux names. */
const NETWORK_FILESYSTEMS = new Set(['nfs', 'smb', 'cifs', 'afs', 'ceph', '9p']);

function checkDirectory({ role, path, writable, exists, filesystem }: DirectoryFacts): Finding {
  const saw = `${role}: ${path}${exists ? '' : ' (not there yet)'}${filesystem === null ? '' : ` on ${filesystem}`}`;
  if (!writable && role !== 'specs')
    return trouble(
      'directories',
      `${saw} cannot be written`,
      `let this user write there, or name another directory: --${role}`,
    );
  if (role !== 'specs' && filesystem !== null && NETWORK_FILESYSTEMS.has(filesystem)) {
    const cure = `put it on a local disk: --${role}`;
    return trouble(
      'directories',
      `${saw}: the lease and the history are SQLite files, and file locks are not reliable there`,
      cure,
    );
  }
  if (role !== 'specs' && filesystem === 'fuse') {
    const doubt =
      'the lease and the history are SQLite files, and skep cannot tell whether file locks are reliable there';
    return warning('directories', `${saw}: ${doubt}`, `a local disk is safe: --${role}`);
  }
  if (!writable)
    return warning('directories', `${saw} cannot be written`, 'npm start, create and scale need to write there');
  return ok('directories', saw);
}
