import { ON_SERVER, SKEP } from '../commands.ts';
import { type Advice, commandStep, type NextStep, remediedBy } from '../diagnosis.ts';

/** Why a server is unreachable, according to SSH. Only `no-answer` is consistent with a server that is off. */
export interface UnreachableCause {
  readonly kind: /** ssh did not start, or could not resolve the name, so no server was contacted. */
    | 'ssh-not-started'
    /** The bastion or proxy failed, so SSH never contacted the server. */
    | 'no-way'
    /** The server responds but rejects the login. */
    | 'login-refused'
    /** The host key changed: the server was reinstalled, or its address was reassigned. */
    | 'host-key-changed'
    /** The same, but the server's entry was removed from the spec, so the new key cannot be added to it. */
    | 'former-host-key-changed'
    /** The host key differs from the one that skep installed, so the address now belongs to another machine. */
    | 'another-machine'
    /** A machine responds, but sshd does not. */
    | 'connection-refused'
    /** The login succeeds, but Docker does not respond. */
    | 'docker-silent'
    /** Nothing responds at the address. */
    | 'no-answer'
    /** The SSH error matches none of these. */
    | 'unclear';
  /** The bastion from the spec, if SSH got no further than that. */
  readonly through?: string;
  /** For `docker-silent`: Docker's socket exists and the request timed out, so the daemon may only be slow. */
  readonly isTimeout?: true;
}

/**
 * What an SSH failure proves about a server that an operator wants to declare lost. `off`: it may be permanently off.
 * `another`: a server is running there, possibly a different one. `nothing`: the server is running, or was never
 * contacted.
 */
export type OutageEvidence = 'off' | 'another' | 'nothing';

interface Group {
  /** The server names, formatted for a sentence. */
  readonly names: string;
  /** The same names, as command arguments. */
  readonly args: string;
  /** The bastion, formatted for a sentence. */
  readonly bastion: string;
  readonly cluster: string;
}

interface CauseMessages {
  readonly evidence: OutageEvidence;
  readonly describe: (group: Group) => string;
  /** The remediation. */
  readonly remediate: (group: Group) => Advice;
}

/** Remediation for a changed host key when the server is no longer in the spec. */
export const redeclareWithKeyHint = (names: string): string =>
  `add the entry for ${names} back to the spec, with the new key as hostKey`;

const MESSAGES_BY_CAUSE: Readonly<Record<UnreachableCause['kind'], CauseMessages>> = {
  'ssh-not-started': {
    evidence: 'nothing',
    describe: ({ names }) => `ssh could not attempt a connection to ${names}`,
    remediate: ({ names }) => `fix the ssh error for ${names}`,
  },
  'no-way': {
    evidence: 'nothing',
    describe: ({ names, bastion }) =>
      `${names} can be reached only through the bastion ${bastion}, and that connection failed`,
    remediate: ({ bastion }) => `start ${bastion}, or set ssh.jump to another server in the cluster spec`,
  },
  'login-refused': {
    evidence: 'another',
    describe: ({ names }) => `skep cannot log in to ${names}`,
    remediate: ({ names }) => `restore SSH access to ${names}`,
  },
  'host-key-changed': {
    evidence: 'another',
    describe: ({ names }) => `skep refuses to log in to ${names} because of a host key mismatch`,
    remediate: ({ args, cluster }) => commandStep('if the new host key is expected: ', SKEP.trust(cluster, args)),
  },
  'former-host-key-changed': {
    evidence: 'another',
    describe: ({ names }) => `skep refuses to log in to ${names} because of a host key mismatch`,
    remediate: ({ names }) => `if the new host key is expected: ${redeclareWithKeyHint(names)}`,
  },
  'another-machine': {
    evidence: 'another',
    describe: ({ names }) => `another machine responds at the address of ${names}, or the host key was changed`,
    remediate: ({ names }) => `if this persists, delete ${names} at the cloud provider, and skep creates a replacement`,
  },
  'connection-refused': {
    evidence: 'another',
    describe: ({ names }) => `skep cannot log in to ${names} because sshd is not running`,
    remediate: ({ names }) => `start sshd on ${names}`,
  },
  'docker-silent': {
    evidence: 'nothing',
    describe: ({ names }) => `Docker does not respond on ${names}, although SSH login works`,
    remediate: ({ names }) => `start Docker on ${names}`,
  },
  'no-answer': {
    evidence: 'off',
    describe: ({ names }) => `the engine of ${names} is unreachable`,
    // A local network or VPN outage makes all servers unreachable at once.
    remediate: ({ names }) => `check this computer's network connection, and start ${names}`,
  },
  unclear: {
    evidence: 'nothing',
    describe: ({ names }) => `the engine of ${names} is unreachable, and ssh reports no clear cause`,
    remediate: ({ names }) => `wait 30 seconds, and restart ${names} if the problem persists`,
  },
};

export const describeDockerTimeout = (names: string): string =>
  `Docker on ${names} did not respond in time, possibly because the server is overloaded`;

const TIMEOUT_MESSAGES: CauseMessages = {
  evidence: 'nothing',
  describe: ({ names }) => describeDockerTimeout(names),
  remediate: ({ names }) =>
    commandStep(
      `wait for skep to retry; if this persists, check the CPU, memory and disk load on ${names}, and run there: `,
      ON_SERVER.showEngineLog(),
    ),
};

const messagesOf = ({ kind, isTimeout }: UnreachableCause): CauseMessages =>
  isTimeout ? TIMEOUT_MESSAGES : MESSAGES_BY_CAUSE[kind];

/** An unreachable server, as observed. */
export interface UnreachableServer {
  readonly id: string;
  readonly silence?: UnreachableCause;
  /** The SSH error message. */
  readonly detail: string | null;
}

const UNCLEAR: UnreachableCause = { kind: 'unclear' };

export const outageEvidenceOf = ({ silence = UNCLEAR }: Pick<UnreachableServer, 'silence'>): OutageEvidence =>
  messagesOf(silence).evidence;

/**
 * Describes unreachable servers, grouped by cause. Specific SSH failures come before servers that may simply be off.
 * `why` is the problem, and `cure` the remediation.
 */
export function describeUnreachableServers(
  servers: readonly UnreachableServer[],
  cluster: string,
): { readonly why: string; readonly cure: string; readonly nextSteps: readonly NextStep[] } {
  const groups = new Map<string, UnreachableServer[]>();
  for (const server of servers) {
    const { kind, through = '', isTimeout = false } = server.silence ?? UNCLEAR;
    const key = `${kind} ${through} ${isTimeout}`;
    groups.set(key, [...(groups.get(key) ?? []), server]);
  }
  const descriptions = [...groups.values()].map((group) => {
    const [{ silence = UNCLEAR, detail }] = group as [UnreachableServer];
    const ids = group.map(({ id }) => id);
    const bastion = silence.through ?? 'the bastion in your ssh configuration';
    const subject = { names: ids.join(', '), args: ids.join(' '), bastion, cluster };
    const { evidence, describe, remediate } = messagesOf(silence);
    return { proof: evidence, why: `${describe(subject)}${detail ? ` (${detail})` : ''}`, cure: remediate(subject) };
  });
  const ordered = [
    ...descriptions.filter(({ proof }) => proof !== 'off'),
    ...descriptions.filter(({ proof }) => proof === 'off'),
  ];
  return { why: ordered.map(({ why }) => why).join('; '), ...remediedBy(...ordered.map(({ cure }) => cure)) };
}
