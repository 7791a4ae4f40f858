import { COMPAT_DROP_IN } from '../remote/engine/install-script.ts';

/** The SSH user on the machines that skep creates. */
export const LOGIN = 'skep';

interface UserData {
  readonly name: string;
  /** Public keys that may log in, as in `authorized_keys`. */
  readonly authorizedKeys: readonly string[];
  /** A secret: see `HostKey`. */
  readonly hostKey: string;
  /** The content of daemon.json. If empty, the image's configuration is used. */
  readonly engineConfig: object;
}

/**
 * Runs at each boot, before Docker starts. Docker's packages need `docker` to be a system group, but cloud-init would
 * create a regular one. A preinstalled engine gets the same settings as one that skep installs.
 */
const BEFORE_DOCKER = `getent group docker >/dev/null || groupadd --system docker
version=$(dockerd --version 2>/dev/null | sed 's/^[^0-9]*//')
version=\${version:-0}
${COMPAT_DROP_IN}`;

/**
 * The cloud-init configuration of a new machine, applied before the first SSH login. Written as JSON, which is valid
 * YAML.
 */
export function userDataOf({ name, authorizedKeys, hostKey, engineConfig }: UserData): string {
  const hasConfig = Object.keys(engineConfig).length > 0;
  const config = {
    // Swarm lists the machine by this name.
    hostname: name,
    preserve_hostname: false,
    bootcmd: [['sh', '-c', BEFORE_DOCKER]],
    users: [
      'default',
      {
        name: LOGIN,
        groups: ['docker'],
        shell: '/bin/sh',
        lock_passwd: true,
        sudo: 'ALL=(ALL) NOPASSWD:ALL',
        ssh_authorized_keys: authorizedKeys,
      },
    ],
    // Some clouds give root an expired password, which stops cron from running root's jobs.
    chpasswd: { expire: false },
    // cloud-init removes the image's host keys, and generates no others.
    ssh_deletekeys: true,
    ssh_keys: { ecdsa_private: hostKey },
    ...(hasConfig && {
      write_files: [{ path: '/etc/docker/daemon.json', content: JSON.stringify(engineConfig) }],
    }),
  };
  return `#cloud-config\n${JSON.stringify(config)}\n`;
}
