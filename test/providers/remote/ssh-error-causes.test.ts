import { describe, expect, it } from 'vitest';
import type { SshTarget } from '../../../src/providers/remote/ssh/ssh-args.ts';
import { parseSshError } from '../../../src/providers/remote/ssh/ssh-errors.ts';

const options = { user: 'ops', identityFile: null, config: null, jump: null };
const way: SshTarget = { ssh: 'w1', hostKey: null, options, name: 'w1' };
const behind: SshTarget = { ...way, options: { ...options, jump: 'ops@b' } };

/** As OpenSSH says it behind a ProxyCommand, when that ended. */
const NO_WAY =
  'kex_exchange_identification: Connection closed by remote host\r\nConnection closed by UNKNOWN port 65535\r\n';
const CHANGED = `@    WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED!     @
Offending ED25519 key in /home/me/.ssh/known_hosts:7
Host key verification failed.
`;

describe('classifying ssh errors by whether the server may be down', () => {
  it.each([
    ['ssh: connect to host 10.0.0.21 port 22: Connection timed out', 'no-answer'],
    ['ssh: connect to host 10.0.0.21 port 22: No route to host', 'no-answer'],
    ['ssh: connect to host 10.0.0.21 port 22: Connection refused', 'connection-refused'],
    ['ops@w1: Permission denied (publickey).', 'login-refused'],
    ['Received disconnect from 10.0.0.21 port 22:2: Too many authentication failures', 'login-refused'],
    ['Unable to negotiate with 10.0.0.21 port 22: no matching host key type found.', 'login-refused'],
    [
      'kex_exchange_identification: read: Connection reset by peer\nConnection reset by 10.0.0.21 port 22',
      'login-refused',
    ],
    [CHANGED, 'host-key-changed'],
    ['No ED25519 host key is known for w1 and you have requested strict checking.', 'host-key-changed'],
    ['Connection timed out during banner exchange\nConnection to 10.0.0.21 port 22 timed out', 'unclear'],
    ['ssh: Could not resolve hostname w1: Temporary failure in name resolution', 'ssh-not-started'],
    ['ssh: connect to host 10.0.0.21 port 22: Network is unreachable', 'ssh-not-started'],
    ["Can't open user config file /home/me/ssh.conf: No such file or directory", 'ssh-not-started'],
    ['Bad owner or permissions on /home/me/.ssh/config', 'ssh-not-started'],
    ['/home/me/.ssh/config: terminating, 1 bad configuration options', 'ssh-not-started'],
    ['', 'unclear'],
  ])('%s', (said, kind) => expect(parseSshError(said, way).unreachableCause).toEqual({ kind }));
});

describe('a changed host key', () => {
  const said = (over: Partial<SshTarget>) => parseSshError(CHANGED, { ...way, ...over }).message;

  it('can be trusted with a command, as long as the spec has an entry for the host', () => {
    expect(said({})).toMatch(/If the change is expected: skep trust NAME w1$/);
    expect(said({ isFormer: true })).toMatch(/If the change is expected: add the entry for w1 back to the spec/);
  });
});

describe('a tunnel of the AWS CLI', () => {
  it('fails with the error of version 1, not with the list of commands that follows it', () => {
    const error = 'aws: error: argument operation: Invalid choice';
    const stderr = `  aws <command> help\n${error}, valid choices are:\n\nsend-ssh-public-key\nhelp    \n${NO_WAY}`;
    expect(parseSshError(stderr, way).message).toBe(error);
  });
});

describe('behind a bastion', () => {
  it.each([
    ['ssh: connect to host b port 22: Connection timed out'],
    ['ssh: connect to host b port 22: Connection refused'],
    ['ops@b: Permission denied (publickey).'],
    ['channel 0: open failed: administratively prohibited: open failed\nstdio forwarding failed'],
    [CHANGED],
  ])("the server's state is unknown if the bastion fails: %s", (said) => {
    const { unreachableCause } = parseSshError(`${said}\n${NO_WAY}`, behind);
    expect(unreachableCause).toEqual({ kind: 'no-way', through: 'ops@b' });
    expect(parseSshError(`${said}\n${NO_WAY}`, way).unreachableCause).toEqual({ kind: 'no-way' });
  });

  it("a reachable bastion reports the server's state", () => {
    const told = (why: string) =>
      parseSshError(`channel 0: open failed: connect failed: ${why}\nstdio forwarding failed\n${NO_WAY}`, behind)
        .unreachableCause;
    expect(told('No route to host')).toEqual({ kind: 'no-answer' });
    expect(told('Connection refused')).toEqual({ kind: 'connection-refused' });
    expect(told('Name or service not known')).toEqual({ kind: 'unclear' });
  });

  it('a server timeout is distinguished from a bastion timeout, which occurs earlier', () => {
    const late = 'Connection timed out during banner exchange\nConnection to UNKNOWN port 65535 timed out';
    expect(parseSshError(late, behind).unreachableCause).toEqual({ kind: 'no-answer' });
    expect(
      parseSshError(`ssh: connect to host b port 22: Connection timed out\n${late}`, behind).unreachableCause.kind,
    ).toBe('no-way');
    // skep does not know what the operator's own configuration goes through.
    expect(parseSshError(late, way).unreachableCause).toEqual({ kind: 'no-way' });
  });

  it.each([
    'ssh: connect to host b port 22: Connection timed out',
    'channel 0: open failed: connect failed: No route to host',
  ])('the error shows the line with the cause: %s', (why) =>
    expect(parseSshError(`${why}\nstdio forwarding failed\n${NO_WAY}`, behind).message).toBe(why),
  );

  it('a login that the server refuses is reported as it is without a bastion', () =>
    expect(parseSshError('ops@w1: Permission denied (publickey).', behind).unreachableCause).toEqual({
      kind: 'login-refused',
    }));

  it('a changed host key of the bastion is not attributed to the server', () =>
    expect(parseSshError(`${CHANGED}${NO_WAY}`, behind).message).toBe(
      'ops@b: its host key is not the one in /home/me/.ssh/known_hosts:7: was ops@b reinstalled, or is this another server? If the change is expected, remove that line',
    ));
});
