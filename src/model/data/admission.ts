import { posix } from 'node:path';
import { isSharedFileSystem, LOCAL_VOLUME_DRIVER } from '../swarm/local-data-item.ts';

/** The admission check of moves and restores: is a source the service's own data, on this node only? Pure. */

/** What a node has observed of one volume or bind mount. */
export interface ObservedSource {
  /** A volume name, or the path of a bind mount as the service declares it. */
  readonly source: string;
  /** The engine's description of a volume. If the volume does not exist yet, the one in the service's spec. */
  readonly volume?: { readonly driver: string; readonly options: Readonly<Record<string, string>> };
  /** Missing for a volume without a directory on the node, such as one of NFS or of a plugin. */
  readonly location?: {
    /** With symbolic links resolved. */
    readonly path: string;
    /** The type, as in /proc/mounts. */
    readonly fileSystem: string;
    readonly isMountPoint: boolean;
  };
}

/**
 * `own`: it may be moved and replaced. `shared`: other nodes may mount it too, so it is never moved, and replaced only
 * while all its users are stopped. `system`: it belongs to the node, and is never moved or replaced.
 */
export type SourceAdmission =
  { readonly kind: 'own' } | { readonly kind: 'shared' | 'system'; readonly reason: string };

const below = (parent: string, names: string): readonly string[] => names.split(' ').map((name) => `${parent}/${name}`);

/** The files of the operating system, of Docker and of skep. What they contain and what contains them is protected too. */
const SYSTEM_PATHS = [
  ...below('', 'bin boot dev lib lib32 lib64 libx32 proc run sbin snap sys'),
  ...below('/usr', 'bin include lib lib32 lib64 libexec sbin src/kernels'),
  ...below('/usr/local', 'bin lib sbin share/ca-certificates'),
  ...below('/usr/share', 'ca-certificates dbus-1 keyrings zoneinfo'),
  ...below('/var', 'log/journal run'),
  ...below('/var/lib', 'apt cloud containerd dbus dnf docker dpkg rpm skep-controller snapd systemd'),
  ...below('/opt', 'containerd skep-controller'),
  ...below('/etc', 'group gshadow passwd shadow subgid subuid sudoers sudoers.d login.defs pam.d security ssh'),
  ...below('/etc', 'host.conf hostname hosts netplan network NetworkManager nsswitch.conf resolv.conf'),
  ...below('/etc', 'iptables nftables.conf ufw firewalld apparmor.d selinux ca-certificates pki ssl/certs'),
  ...below('/etc', 'crypttab default fstab grub.d kernel lvm mdadm modprobe.d modules modules-load.d mtab udev'),
  ...below('/etc', 'cloud containerd dbus-1 docker init.d sysconfig sysctl.conf sysctl.d systemd'),
  ...below('/etc', 'alternatives apt dnf dpkg yum.repos.d ld.so.cache ld.so.conf ld.so.conf.d ld.so.preload'),
  ...below('/etc', 'cron.d crontab environment profile profile.d localtime timezone machine-id os-release'),
];

/** Directories that many programs share. A directory inside one of them can be a service's own. */
export const SYSTEM_DIRECTORIES = ['/etc', '/home', '/root', '/tmp', '/usr', '/var/cache', '/var/spool', '/var/tmp'];

const IN_VOLUME = /\/volumes\/[^/]+\/_data(\/|$)/;

/** Whether `path` is `parent` or inside it. */
export const isWithin = (path: string, parent: string): boolean =>
  posix.join(path, '/').startsWith(posix.join(parent, '/'));

/**
 * Decides by the path alone.
 * @param directories where a node really has its system directories, Docker's data and its users' home directories
 */
export function isSystemPath(path: string, directories: readonly string[] = []): boolean {
  if (!path.startsWith('/') || IN_VOLUME.test(path)) return false;
  return (
    SYSTEM_PATHS.some((system) => isWithin(path, system) || isWithin(system, path)) ||
    [...SYSTEM_DIRECTORIES, ...directories].some((directory) => isWithin(directory, path)) ||
    [...directories, '/root'].some((home) => isWithin(path, `${home}/.ssh`))
  );
}

/** The directory on the node that a volume with `o: bind` refers to. */
export const boundDirectoryOf = (options: Readonly<Record<string, string>> | null | undefined): string | null =>
  options?.device && options.o?.split(',').some((flag) => flag === 'bind' || flag === 'rbind') ? options.device : null;

/** Whether Docker keeps the volume's data in an ordinary directory of its own. */
export const isPlainVolume = ({ driver, options }: NonNullable<ObservedSource['volume']>): boolean =>
  driver === LOCAL_VOLUME_DRIVER && Object.keys(options).length === 0;

/** @param directories see `isSystemPath` */
export function admit({ source, volume, location }: ObservedSource, directories: readonly string[]): SourceAdmission {
  const paths = [source, boundDirectoryOf(volume?.options), location?.path].flatMap((path) => path ?? []);
  const system = paths.find((path) => isSystemPath(path, directories));
  if (system !== undefined) {
    const subject = system === source ? source : `${source} leads to ${system}, which`;
    return { kind: 'system', reason: `${subject} holds files of the node's operating system or users` };
  }
  const shared = (reason: string): SourceAdmission => ({ kind: 'shared', reason });
  if (volume && volume.driver !== LOCAL_VOLUME_DRIVER)
    return shared(`the volume ${source} uses the driver ${volume.driver}`);
  // The other options may contain a password.
  if (volume && !isPlainVolume(volume)) return shared(`the volume ${source} mounts ${deviceOf(volume.options)}`);
  if (location && isSharedFileSystem(location.fileSystem))
    return shared(`${source} is on a file system of the type ${location.fileSystem}`);
  if (volume && location && (location.isMountPoint || !location.path.endsWith(`/${source}/_data`)))
    return shared(`the directory of the volume ${source} is a mount point or a symbolic link`);
  return { kind: 'own' };
}

const deviceOf = ({ device, type }: Readonly<Record<string, string>>): string =>
  `${device ?? 'a device'}${type && type !== 'none' ? ` (${type})` : ''}`;
