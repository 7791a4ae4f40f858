import { existsSync } from 'node:fs';
import { shellQuote } from '../../../base/shell-quote.ts';
import { parseDestination } from '../../../model/cluster-spec/ssh-destination.ts';
import type { SshSettings } from '../../../model/cluster-spec/ssh-schema.ts';
import type { SshMachine } from '../../../model/hosts/ssh-machines.ts';
import { nonInteractiveOptions } from './ssh-options.ts';

/** How to reach a host: the spec's settings for this host and for all hosts. */
export interface SshTarget {
  /** The SSH destination, optionally followed by a port. */
  readonly ssh: string;
  /** The host's public key. Null to use known_hosts. */
  readonly hostKey: string | null;
  readonly options: SshSettings;
  /**
   * The name in the host's spec entry. Undefined if it has no entry yet; only keys in known_hosts are then accepted.
   */
  readonly name?: string;
  /** Set if the host's entry has been removed from the spec. */
  readonly isFormer?: true;
  /** If set, a host without `hostKey` must already be in known_hosts, because its address may have a new owner. */
  readonly needsKnownKey?: true;
  /**
   * The HostKeyAlias, for machines that reuse the addresses of others. ssh accepts the key of a new alias and adds it
   * to known_hosts.
   */
  readonly alias?: string;
  /** The ProxyCommand. ssh substitutes the alias for `%h` and the address for `%n`. */
  readonly proxyCommand?: string;
  /**
   * If set and the user cannot access Docker's socket, streams go through the remote docker client, with sudo if
   * needed. Otherwise skep rejects such a host.
   */
  readonly mayUseClient?: true;
  /** If set, ssh offers only `identityFile`. The keys of an agent would use up the host's login attempts first. */
  readonly isOnlyIdentity?: true;
}

export const sshTargetOf = ({ line, ssh, isDeclared }: SshMachine): SshTarget => ({
  ssh: line.ssh,
  hostKey: line.hostKey,
  options: ssh,
  name: line.name,
  ...(!isDeclared && { isFormer: true as const }),
});

/** What skep prepared for a login. */
export interface SshSession {
  /**
   * A file with the only accepted host key. If null, ssh uses known_hosts, and adds a new key there if a spec names the
   * host.
   */
  readonly knownHostsFile: string | null;
  /** The ControlPath of the bastion's master connection: see `Bastions`. If null, ssh logs in to the bastion itself. */
  readonly via: string | null;
}

/**
 * The systemd drop-ins that prevent Docker from starting while skep has it stopped. The first lasts until the next
 * boot, the second permanently. Both are visible to all users.
 */
export const ENGINE_OFF_DROP_INS = ['/run/systemd/system', '/etc/systemd/system'].map(
  (directory) => `${directory}/docker.service.d/skep-off.conf`,
) as [string, string];

/** Exists while skep installs an engine on an unused host, and after a failed attempt. */
export const INSTALL_MARKER = '/run/skep-engine/new';

/** Docker's socket, on every system that installs Docker as a service. */
export const DOCKER_SOCKET = '/var/run/docker.sock';

/** Connect timeout for a host that accepts the connection but sends nothing (measured: 5.1 s). */
const CONNECT_TIMEOUT_S = 5;
/**
 * Added for a host behind a bastion, so that an unreachable bastion times out first and is not mistaken for an
 * unreachable host.
 */
const BASTION_EXTRA_S = 3;
/** Added for an operator's ProxyCommand, such as Session Manager's, which takes 2–5 s. */
const PROXY_EXTRA_S = 7;
/** ServerAliveInterval. ssh disconnects from a frozen host after two missed keepalives (measured: 13–14 s in total). */
const KEEPALIVE_INTERVAL_S = 5;

/**
 * Prints the greeting: whether the user can access Docker's socket, the host address on this connection, and the user
 * name. Repeats it for each line of input. Its stdin closes when skep exits, even on a crash, so no ssh process is left
 * behind.
 *
 * Only root can read the engine's data root. If the data root is configured elsewhere, that configuration shows that an
 * engine has run. Packages do not show it, because an interrupted installation leaves some behind. Debian has dockerd
 * in /usr/sbin, which is only on root's PATH. A stopped engine may leave a stale socket file, which the kernel does not
 * list.
 */
const GREETING_COMMAND = `sh -c 'PATH=$PATH:/usr/sbin; g() { s=${DOCKER_SOCKET}; d=/var/lib/docker; w=bare; { [ -e $d/containers ] || { [ -e $d ] && [ ! -r $d ]; } || { command -v dockerd >/dev/null && [ -e /etc/docker -o -e /etc/systemd/system/docker.service.d ]; }; } && [ ! -e ${INSTALL_MARKER} ] && w=none; p=/proc/net/unix; { grep -qs /run/systemd/ $p && ! grep -q docker.sock$ $p; } || { [ -e $s ] && w=no; [ -w $s ] && w=yes; }; for f in ${ENGINE_OFF_DROP_INS.join(' ')}; do [ -e $f ] && w=off; done; set -- $SSH_CONNECTION; echo "skep $w $3 $LOGNAME"; }; g; while read -r _; do g; done'`;

export interface Greeting {
  /**
   * `no`: the user cannot access the engine. `none`: the engine is not running. `bare`: there never was an engine.
   * `off`: skep stopped the engine.
   */
  readonly engine: 'yes' | 'no' | 'none' | 'bare' | 'off';
  /** An address of the host itself, IPv4 or IPv6. */
  readonly address: string;
  readonly user: string;
}

/**
 * Returns null for any other line, e.g. the output of a login script. Such output may lack a final newline, so the
 * match is not anchored.
 */
export function parseGreeting(line: string): Greeting | null {
  const [, engine, address = '', user = ''] = /skep (yes|no|none|bare|off) (\S+) (\S+)\s*$/.exec(line) ?? [];
  return engine === undefined ? null : { engine: engine as Greeting['engine'], address, user };
}

/** ssh arguments that log in to a host and run the greeting command. */
export const greetingArgs = (target: SshTarget, session: SshSession): readonly string[] => [
  ...connectionArgs(target, session),
  GREETING_COMMAND,
];

/** ssh arguments that run the greeting command over the master connection at `control`. */
export const multiplexedGreetingArgs = (control: string): readonly string[] => [
  ...multiplexArgs(control),
  GREETING_COMMAND,
];

/**
 * ssh arguments that reuse the master connection at `control` and never log in themselves. No configuration is needed,
 * but ssh still requires a host argument.
 */
export const multiplexArgs = (control: string): readonly string[] => [
  ...['-F', 'none', '-o', `ControlPath=${control}`, '-o', 'ProxyCommand=false', '-o', 'BatchMode=yes'],
  ...['--', 'host'],
];

/**
 * ssh arguments for a host, without the command. Everything else is left to ssh's configuration, so the operator's
 * aliases, agents, bastions and certificates all work.
 */
export function connectionArgs(target: SshTarget, { knownHostsFile, via }: SshSession): readonly string[] {
  const { user, host, port } = parseDestination(target.ssh);
  const { config, identityFile } = target.options;
  const [jump = null] = bastionsOf(target);
  const proxy = target.proxyCommand ?? (via !== null ? proxyViaMaster(via) : jump && proxyViaBastion(jump, config));
  const acceptsNewKey = (target.name !== undefined && !target.needsKnownKey) || target.alias !== undefined;
  const login = user ?? target.options.user;
  const options = [
    ...nonInteractiveOptions(),
    `ConnectTimeout=${CONNECT_TIMEOUT_S + (target.proxyCommand !== undefined ? PROXY_EXTRA_S : proxy === null ? 0 : BASTION_EXTRA_S)}`,
    `ServerAliveInterval=${KEEPALIVE_INTERVAL_S}`,
    'ServerAliveCountMax=2',
    // The operator's own master connection could close at any time.
    'ControlMaster=no',
    'ControlPath=none',
    // Otherwise ssh would outlive skep in the background.
    'ControlPersist=no',
    ...(knownHostsFile === null
      ? [`StrictHostKeyChecking=${acceptsNewKey ? 'accept-new' : 'yes'}`]
      : ['StrictHostKeyChecking=yes', `UserKnownHostsFile=${knownHostsFile}`, 'GlobalKnownHostsFile=/dev/null']),
    ...(identityFile === null || (isMissing(identityFile) && !target.isOnlyIdentity)
      ? []
      : [`IdentityFile="${identityFile}"`]),
    ...(target.isOnlyIdentity ? ['IdentitiesOnly=yes'] : []),
    ...aliasOptions(target),
    ...(proxy === null ? [] : [`ProxyCommand=${proxy}`]),
  ];
  return [
    ...(config === null ? [] : ['-F', config]),
    ...options.flatMap((option) => ['-o', option]),
    ...(login === null ? [] : ['-l', login]),
    ...(port === null ? [] : ['-p', port]),
    '--',
    host,
  ];
}

/**
 * A spec may name a key on another computer, and `IdentityFile` turns off ssh's default keys even if its file is missing.
 * Only ssh can expand a path with `~`, `%` or `$`.
 */
const isMissing = (path: string): boolean => /^\/[^%$]*$/.test(path) && !existsSync(path);

const aliasOptions = ({ alias, proxyCommand }: SshTarget): readonly string[] =>
  alias === undefined ? [] : [`HostKeyAlias=${alias}`, ...(proxyCommand === undefined ? [] : [`HostName=${alias}`])];

/** The ssh command with which an operator reaches the same host. */
export function sshCommandLine(target: SshTarget): string {
  const { user, config, identityFile } = target.options;
  const [jump = null] = bastionsOf(target);
  const { host, port, ...login } = parseDestination(target.ssh);
  const loginUser = login.user ?? user;
  const flags = [
    ...(config === null ? [] : ['-F', config]),
    ...(identityFile === null ? [] : ['-i', identityFile]),
    ...(jump === null ? [] : ['-J', jump]),
    ...(port === null ? [] : ['-p', port]),
    ...aliasOptions(target).flatMap((option) => ['-o', option]),
    ...(target.proxyCommand === undefined ? [] : ['-o', shellQuote(`ProxyCommand=${target.proxyCommand}`)]),
  ];
  return ['ssh', ...flags, `${loginUser === null ? '' : `${loginUser}@`}${host}`].join(' ');
}

const proxyViaMaster = (control: string): string => `ssh -W '[%h]:%p' ${quoteProxyArgs(multiplexArgs(control))}`;

/** Equivalent to ProxyJump, but never prompts to confirm an unknown bastion key. */
function proxyViaBastion(jump: string, config: string | null): string {
  const [, earlierHops = null, lastHop = jump] = /^(.*),([^,]*)$/.exec(jump) ?? [];
  const { user, host, port } = parseDestination(lastHop);
  const args = [
    ...(config === null ? [] : ['-F', config]),
    ...['-o', 'BatchMode=yes', '-o', `ConnectTimeout=${CONNECT_TIMEOUT_S}`, '-o', 'StrictHostKeyChecking=accept-new'],
    ...['-o', 'PermitLocalCommand=no', '-o', 'LogLevel=INFO'],
    ...(earlierHops === null ? [] : ['-J', earlierHops]),
    ...(user === null ? [] : ['-l', user]),
    ...(port === null ? [] : ['-p', port]),
  ];
  return `ssh ${quoteProxyArgs(args)} -W '[%h]:%p' -- ${quoteProxyArgs([host])}`;
}

/** Quotes words for a ProxyCommand, which a shell reads after ssh has expanded its % tokens. */
const quoteProxyArgs = (args: readonly string[]): string =>
  args.map((arg) => shellQuote(arg).replaceAll('%', '%%')).join(' ');

/** The target's bastions. They are alternatives, not a chain. */
export const bastionsOf = ({ options: { jump } }: SshTarget): readonly string[] => (jump === null ? [] : [jump].flat());
