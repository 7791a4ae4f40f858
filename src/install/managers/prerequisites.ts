import { describeEngineBug, hasRaftChunkBug } from '../../model/swarm/engine-bugs.ts';
import type { ServerFacts } from './survey.ts';

/** What the cluster's files need from a manager. */
export interface Needs {
  readonly cluster: string;
  readonly hasStacks: boolean;
  readonly usesSops: boolean;
  readonly usesGit: boolean;
}

/** The glibc that the SQLite addon of a release was linked against. */
const MIN_GLIBC_MINOR = 34;
/** The first client with `docker stack config`. */
const MIN_DOCKER_CLIENT = 23;
/** An unpacked release of 175 MB, its archive, and the history. */
const MIN_FREE_BYTES = 500 * 1024 * 1024;

const PACKAGES: Readonly<Record<string, string>> = {
  flock: 'util-linux',
  setpriv: 'util-linux',
  sha256sum: 'coreutils',
  ssh: 'the OpenSSH client',
  'ssh-keygen': 'the OpenSSH client',
  'ssh-keyscan': 'the OpenSSH client',
  useradd: 'passwd or shadow-utils',
};

/** A snap's client is not on the service's PATH, so the survey learns nothing about such a server's swarm. */
export const snapServers = (servers: readonly ServerFacts[]): readonly string[] =>
  servers
    .filter(({ isDockerSnap }) => isDockerSnap)
    .map(({ name }) => `${name}: its Docker is a snap, which skep does not support: install Docker from a package`);

/**
 * The leader's lease renewals make the swarm compact its Raft log about twice a day, so a manager that was down may get the
 * whole state, as a new one does. A single manager renews nothing.
 */
export function leaseWarnings(managers: readonly ServerFacts[]): readonly string[] {
  const affected = managers.filter(({ dockerEngine }) => dockerEngine && hasRaftChunkBug(dockerEngine));
  if (managers.length < 2 || !affected[0]?.dockerEngine) return [];
  return [
    `${affected.map(({ name }) => name).join(', ')}: ${describeEngineBug(affected[0].dockerEngine)}. With the controller on the managers, that can also happen when a manager returns after 40 minutes or more.`,
  ];
}

/** Why skep cannot run on this manager. Each line starts with the server's name. Pure. */
export function missingPrerequisites(server: ServerFacts, needs: Needs): readonly string[] {
  const [, major, minor] = /^glibc (\d+)\.(\d+)/.exec(server.libc)?.map(Number) ?? [];
  const isOptional = (program: string): boolean =>
    (program === 'git' && !needs.usesGit) || (program === 'sops' && !needs.usesSops);
  const installedFor = server.copy?.config;
  const problems = [
    !server.hasRoot && `${server.route.user} is not root and cannot run sudo without a password`,
    !server.hasSystemd && 'systemd is not running',
    server.target === null && `skep has no release for the processor ${server.processor}`,
    !(major === 2 && (minor ?? 0) >= MIN_GLIBC_MINOR) &&
      `skep needs glibc 2.${MIN_GLIBC_MINOR} or later (Debian 12, Ubuntu 22.04, RHEL 9), but found ${server.libc || 'another C library'}`,
    ...server.missingPrograms
      .filter((program) => !isOptional(program))
      .map((program) => `${program} is missing: install ${PACKAGES[program] ?? program}`),
    needs.hasStacks &&
      (server.dockerClient ?? 0) < MIN_DOCKER_CLIENT &&
      `stacks need the docker client ${MIN_DOCKER_CLIENT} or later, but found ${server.dockerClient ?? 'none'}: upgrade Docker as described at docs.docker.com/engine/install`,
    server.socketGroup === 'root' &&
      "Docker's socket belongs to the group root: create the group docker, and restart Docker",
    (server.freeBytes ?? MIN_FREE_BYTES) < MIN_FREE_BYTES &&
      `/opt has ${Math.floor((server.freeBytes ?? 0) / 2 ** 20)} MB free, but skep needs ${MIN_FREE_BYTES / 2 ** 20} MB`,
    installedFor &&
      (installedFor.cluster !== needs.cluster || installedFor.machine !== server.name) &&
      `skep is already installed there, as ${installedFor.machine} of the cluster ${installedFor.cluster}`,
  ];
  return problems.flatMap((problem) => (problem ? [`${server.name}: ${problem}`] : []));
}

/** The leader can install only its own release, which is for the target `own`. */
export const otherProcessor = ({ name, target }: ServerFacts, own: string): readonly string[] =>
  target === null || target === own
    ? []
    : [`${name}: the server needs a release for ${target}, but the leader has ${own}`];
