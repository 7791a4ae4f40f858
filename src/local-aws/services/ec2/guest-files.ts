import { readFileSync } from 'node:fs';
import { bootScript } from './boot-script.ts';
import type { InstanceSpec } from './instance-spec.ts';

const read = (name: string): string =>
  readFileSync(new URL(`../../../../manifests/instances/${name}`, import.meta.url), 'utf8');

/** Runs in an instance's network container. Instance images have Python, because cloud-init requires it. */
export const NETWORK_SCRIPT = read('network.py');
/** The file in the network container that holds an instance's metadata after an update. */
export const METADATA_FILE = '/opt/skep/metadata.json';
/** An instance's entrypoint. */
export const BOOT_SCRIPT_PATH = '/opt/skep/boot.sh';
/** Exposes a file as a block device. */
export const DISK_SCRIPT = read('disk.sh');
/** The directory on an instance for the backing files of its own disks. */
export const DISKS_DIRECTORY = '/opt/skep/disks';

const signal = read('cfn-signal.py');
const init = read('cfn-init.py');
const HELPERS = { 'cfn-signal': signal, 'cfn-init': init, 'cfn-get-metadata': init, 'cfn-hup': init };
/** Amazon's images have the helpers in the first directory. User data for other images installs them in the second. */
const HELPER_DIRECTORIES = ['/opt/aws/bin', '/usr/local/bin'];

const GUEST_SCRIPTS: Readonly<Record<string, string>> = {
  [BOOT_SCRIPT_PATH]: read('boot.sh'),
  '/opt/skep/disk.sh': DISK_SCRIPT,
  '/opt/skep/disks.sh': read('disks.sh'),
  '/opt/skep/failed-command.sh': read('failed-command.sh'),
  ...Object.fromEntries(
    Object.entries(HELPERS).flatMap(([name, text]) =>
      HELPER_DIRECTORIES.map((directory) => [`${directory}/${name}`, text]),
    ),
  ),
};

/** The environment variables that point every process on an instance to the emulated AWS API. */
export const environmentOf = (region: string): readonly string[] => [
  // The metadata service proxies requests that it does not handle itself. Some clients read only the second variable.
  'AWS_ENDPOINT_URL=http://169.254.169.254',
  'AWS_ENDPOINT_URL_DYNAMODB=http://169.254.169.254',
  `AWS_REGION=${region}`,
  `AWS_DEFAULT_REGION=${region}`,
];

/** Where processes on an instance reach the emulated AWS API. */
export const GUEST_ENDPOINT = 'http://169.254.169.254';

/** The default users of Amazon Linux, Ubuntu and CentOS. */
const IMAGE_USERS = /\b(ec2-user|ubuntu|centos)\b/g;

/**
 * The files to copy into an instance, by path.
 * @param publicKey of the instance's key pair
 */
export const guestFiles = (
  { userData, disks, volumes }: InstanceSpec,
  region: string,
  publicKey: string | null = null,
): Readonly<Record<string, string>> => ({
  ...GUEST_SCRIPTS,
  ...(publicKey !== null && { '/opt/skep/authorized_keys': `${publicKey}\n` }),
  [`${DISKS_DIRECTORY}.txt`]: Object.entries(disks)
    .map(([deviceSuffix, gib]) => `${deviceSuffix} ${gib}\n`)
    .join(''),
  '/opt/skep/volumes.txt': volumes.join('\n'),
  '/opt/skep/users.txt': [...new Set(userData.match(IMAGE_USERS))].join('\n'),
  '/var/lib/cloud/instance/user-data.txt': bootScript(userData).script,
  '/etc/environment': `${environmentOf(region).join('\n')}\n`,
  '/etc/systemd/system.conf.d/skep.conf': `[Manager]\nDefaultEnvironment=${environmentOf(region).join(' ')}\n`,
});
