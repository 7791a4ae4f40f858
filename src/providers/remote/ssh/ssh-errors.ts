import { NotReached } from '../../../docker/not-reached.ts';
import { SKEP, UNNAMED_CLUSTER } from '../../../model/commands.ts';
import { redeclareWithKeyHint, type UnreachableCause } from '../../../model/hosts/unreachable-cause.ts';
import { bastionsOf, type SshTarget, sshCommandLine } from './ssh-args.ts';

/**
 * Maps OpenSSH error messages to failure kinds. The first match wins. The messages are those of OpenSSH 7.4 to 10, in
 * clientloop.c, kex.c, packet.c, readconf.c, sshconnect.c and sshconnect2.c.
 */
const SSH_ERROR_KINDS: readonly (readonly [RegExp, UnreachableCause['kind']])[] = [
  [/Host key verification failed|host key is known for|host key for .* has changed/i, 'host-key-changed'],
  [
    /Permission denied \(|Too many authentication failures|Unable to negotiate|Not allowed at this time/,
    'login-refused',
  ],
  [/Could not resolve hostname|Network is unreachable|Cannot assign requested address/, 'ssh-not-started'],
  [
    /Can't open user config file|Bad owner or permissions on|[Bb]ad configuration option|terminating, \d+ bad/,
    'ssh-not-started',
  ],
  [/Connection refused/, 'connection-refused'],
  // A server that accepts the connection but sends no banner may be hung or overloaded with logins.
  [/during banner exchange/, 'unclear'],
  [/Connection timed out|Operation timed out|No route to host|Host is down/, 'no-answer'],
  [/Connection (closed|reset) by|Disconnected from|Received disconnect/, 'login-refused'],
];

/** What ssh prints instead of the server's address when it connects through a proxy. */
const VIA_PROXY = /UNKNOWN port 65535/;
/** Lines that only report that the proxied connection failed. */
const GENERIC_PROXY_ERROR = /UNKNOWN port 65535|^kex_exchange_identification: |^stdio forwarding failed/;
/** The bastion's own error: it is up, but could not reach the server. */
const BASTION_ERROR = /open failed: connect failed: (.*)/;
/** An AWS CLI that lacks the tunnel prints its commands after this line. */
const AWS_USAGE_ERROR = /^aws: error: .*Invalid choice/m;

/** ssh prints nothing while its agent waits for an approval, so that looks like a server that is too slow to log in. */
export const loginTimeoutError = (timeout: string): NotReached =>
  new NotReached(
    `the login got ${timeout}: the server may be overloaded, or an SSH agent may be waiting for you to approve the key`,
    { kind: 'unclear' },
  );

/** Classifies and describes a failed connection from ssh's error output. */
export function parseSshError(stderr: string, target: SshTarget): NotReached {
  return new NotReached(describeSshError(stderr, target), classifySshError(stderr, target));
}

function classifySshError(stderr: string, target: SshTarget): UnreachableCause {
  const [jump = null] = bastionsOf(target);
  const kindIn = (text: string): UnreachableCause['kind'] =>
    SSH_ERROR_KINDS.find(([pattern]) => pattern.test(text))?.[1] ?? 'unclear';
  if (!VIA_PROXY.test(stderr)) return { kind: kindIn(stderr) };
  const [, bastionError] = BASTION_ERROR.exec(stderr) ?? [];
  if (bastionError !== undefined) {
    const kind = kindIn(bastionError);
    // A bastion can only tell whether the server responds.
    return { kind: kind === 'no-answer' || kind === 'connection-refused' ? kind : 'unclear' };
  }
  // The server's timeout is longer than the bastion's, so an unreachable bastion would have been reported by now.
  if (jump !== null && /during banner exchange/.test(stderr) && !/connect to host/.test(stderr))
    return { kind: 'no-answer' };
  return { kind: 'no-way', ...(jump !== null && { through: jump }) };
}

/** Returns ssh's last line, or a summary of its long warning about a changed host key. */
function describeSshError(stderr: string, target: SshTarget): string {
  if (/REMOTE HOST IDENTIFICATION HAS CHANGED|host key for .* has changed/i.test(stderr)) {
    if (!VIA_PROXY.test(stderr)) return describeChangedKey(stderr, target);
    const [bastion = 'the bastion'] = bastionsOf(target);
    return `${bastion}: ${describeChangedKey(stderr, { ssh: bastion, hostKey: null, options: target.options })}`;
  }
  if (/host key is known for/.test(stderr))
    return target.hostKey === null ? 'the host key is unknown' : describeChangedKey(stderr, target);
  const [usageError] = AWS_USAGE_ERROR.exec(stderr) ?? [];
  if (usageError) return usageError;
  // Behind a bastion, the last lines are generic, and the line before them has the cause.
  const isProxied = VIA_PROXY.test(stderr);
  const lines = stderr.split('\n').map((line) => line.trim());
  const last = lines.filter((line) => line !== '' && !(isProxied && GENERIC_PROXY_ERROR.test(line))).at(-1);
  if (last?.includes('Permission denied (') && stderr.includes('agent refused operation'))
    return `${last} Your SSH agent refused to use the key: unlock the agent, and approve its request`;
  if (last?.includes('Permission denied ('))
    return `${last} skep never enters a password or passphrase, so load an encrypted key with ssh-add. This command must work without a prompt: ${sshCommandLine(target)}`;
  return last || 'ssh exited without an error message';
}

/** A connection knows no cluster, so callers apply `withName` to the message. */
function describeChangedKey(stderr: string, { ssh, hostKey, name, isFormer }: SshTarget): string {
  const [, type, digest] =
    /fingerprint for the (\S+) key sent by the remote host is\s+(SHA256:[\w+/]+)/.exec(stderr) ?? [];
  const presented = digest === undefined ? '' : `, but ${type} ${digest}`;
  const [, file, line] = /Offending .* key in (\S+):(\d+)/.exec(stderr) ?? [];
  const knownHostsEntry = file === undefined ? 'known_hosts' : `${file}:${line}`;
  const keySource = hostKey === null ? knownHostsEntry : 'its spec entry';
  const changed = `its host key is not the one in ${keySource}${presented}: was`;
  if (name === undefined)
    return `${changed} ${ssh} reinstalled, or is this another server? If the change is expected, remove that line`;
  const remediation = isFormer ? redeclareWithKeyHint(name) : SKEP.trust(UNNAMED_CLUSTER, name);
  return `${changed} the host reinstalled, or is this another server? If the change is expected: ${remediation}`;
}
