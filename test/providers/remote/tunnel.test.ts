import { type ChildProcess, execFileSync } from 'node:child_process';
import { EventEmitter } from 'node:events';
import { PassThrough } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { createVirtualClock } from '../../../src/base/virtual-clock.ts';
import { openTunnel } from '../../../src/providers/remote/ssh/open-tunnel.ts';
import { createSharedLogins } from '../../../src/providers/remote/ssh/shared-logins.ts';
import {
  greetingArgs,
  type SshSession,
  type SshTarget,
  sshCommandLine,
} from '../../../src/providers/remote/ssh/ssh-args.ts';
import { createTunnels } from '../../../src/providers/remote/ssh/tunnels.ts';
import { shellHost } from '../../support/hosts/shell-host.ts';

const options = { user: 'ops', identityFile: null, config: null, jump: null };
const target: SshTarget = { ssh: 'w1', hostKey: null, options, name: 'w1' };
const session: SshSession = { knownHostsFile: null, via: null };
const signal = new AbortController().signal;

/** As OpenSSH 9.2 says it, in part. */
const CHANGED = `@    WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED!     @
The fingerprint for the ED25519 key sent by the remote host is
SHA256:n3w/+.
Offending ED25519 key in /home/me/.ssh/known_hosts:7
Host key verification failed.
`;

/** An ssh that says this and, with a code, ends. */
function saying({ out = '', err = '', code }: { out?: string; err?: string; code?: number }) {
  const killed: string[] = [];
  const spawn = (): ChildProcess => {
    const child = Object.assign(new EventEmitter(), {
      ...{ stdin: new PassThrough(), stdout: new PassThrough(), stderr: new PassThrough() },
      kill: () => killed.push('killed') > 0,
    });
    child.stderr.end(err);
    child.stdout.write(out);
    if (code !== undefined) {
      child.stdout.end();
      setImmediate(() => child.emit('close', code));
    }
    return child as unknown as ChildProcess;
  };
  const open = (clock = systemClock) => openTunnel({ target, socket: '/tmp/s', session }, clock, signal, spawn);
  return { open, killed, spawn };
}

describe('the ssh arguments', () => {
  it('prefer the user name of the host entry to the default', () => {
    expect(greetingArgs(target, session)).toContain('ops');
    expect(greetingArgs({ ...target, ssh: 'me@w1:2222' }, session).join(' ')).toContain('-l me -p 2222 -- w1');
  });
  it("leave ssh its default keys if the spec's key is on another computer", () => {
    function keysWith(identityFile: string) {
      const args = greetingArgs({ ...target, options: { ...options, identityFile, config: 'none' } }, session);
      return execFileSync('ssh', ['-G', ...args], { encoding: 'utf8' }).match(/(?<=^identityfile ).*/gm);
    }
    expect(keysWith('/nonexistent/server')).toContain('~/.ssh/id_ed25519');
    expect(keysWith('/dev/null')).toEqual(['/dev/null']);
  });
  it("let no ssh process outlive skep, regardless of the operator's configuration", () =>
    expect(greetingArgs(target, session)).toContain('ControlPersist=no'));
  it('route the connection through a bastion, and are safe from shell injection', () =>
    expect(greetingArgs(target, { ...session, via: "/it's/50%" })).toContainEqual(
      expect.stringMatching(/^ProxyCommand=ssh -W '\[%h\]:%p' .*'ControlPath=\/it'\\''s\/50%%'/),
    ));
  it('accept only the host key in the spec, if there is one', () => {
    const args = greetingArgs(target, { ...session, knownHostsFile: '/s.key' }).join(' ');
    expect(args).toContain('StrictHostKeyChecking=yes -o UserKnownHostsFile=/s.key -o GlobalKnownHostsFile=/dev/null');
    expect(greetingArgs(target, session)).toContain('StrictHostKeyChecking=accept-new');
    const { name: _, ...nameless } = target;
    expect(greetingArgs(nameless, session)).toContain('StrictHostKeyChecking=yes');
    expect(greetingArgs({ ...target, needsKnownKey: true }, session)).toContain('StrictHostKeyChecking=yes');
  });
});

it('a command logs in only once more to verify the key that its spec has gained', async () => {
  const logins = createSharedLogins(systemClock, saying({ out: 'skep yes 10.0.0.21 ops\n' }).spawn);
  const pinned = { ...target, hostKey: 'ssh-ed25519 AAAA' };
  const masters = [];
  for (const each of [target, pinned, pinned]) masters.push(await logins.masterOf(each, false));
  await logins.close();
  expect([...new Set(masters)].map(({ hostKey }) => hostKey)).toEqual([null, pinned.hostKey]);
});

describe('the steps of a command', () => {
  function aCommand(out: string) {
    const ssh = saying({ out });
    const children: ChildProcess[] = [];
    function spawn(): ChildProcess {
      const child = ssh.spawn();
      children.push(child);
      return child;
    }
    // The clock stands still, so no login times out.
    const clock = createVirtualClock(0);
    const logins = createSharedLogins(clock, spawn);
    return { logins, children, killed: ssh.killed, step: () => createTunnels(clock, spawn, logins) };
  }

  it('share one ssh process, which ends with the command', async () => {
    const { logins, children, killed, step } = aCommand('skep yes 10.0.0.21 ops\n');
    for (const tunnels of [step(), step()]) await tunnels.addressOf(target, signal).finally(tunnels.close);
    expect([children.length, killed.length]).toEqual([1, 0]);
    await logins.close();
    await expect(logins.masterOf(target, false)).rejects.toThrow('closed');
    expect([children.length, killed.length]).toEqual([1, 1]);
  });

  it('log in once more after the connection was dropped', async () => {
    const { logins, children, step } = aCommand('skep yes 10.0.0.21 ops\n');
    const steps = [step(), step()];
    const controls = () => Promise.all(steps.map((tunnels) => tunnels.controlPath(target, signal)));
    const [dropped] = await controls();
    children[0]?.emit('close', 255);
    await new Promise(setImmediate);
    expect(await controls()).not.toContain(dropped);
    expect(children).toHaveLength(2);
    await logins.close();
  });

  it('do not wait for an unreachable server when they close', async () => {
    const { logins, children, killed, step } = aCommand('');
    const tunnels = step();
    const pending = expect(tunnels.addressOf(target, signal)).rejects.toThrow('closed');
    await expect.poll(() => children).toHaveLength(1);
    await Promise.all([tunnels.close(), pending]);
    await logins.close();
    expect(killed).toHaveLength(1);
  });
});

it('the ssh command that is shown to the operator matches the one that skep uses', () => {
  const jump = { ...options, identityFile: 'key', jump: 'me@b' };
  expect(sshCommandLine({ ...target, ssh: 'w1:2222', options: jump })).toBe('ssh -i key -J me@b -p 2222 ops@w1');
});

describe('the engine probe', () => {
  const greeting = (host: ReturnType<typeof shellHost>): string =>
    host.run(greetingArgs(target, session).at(-1) ?? '', { SSH_CONNECTION: '10.0.0.1 5 10.0.0.21 22', LOGNAME: 'ops' })
      .out;

  it('reports that Docker is not installed', () => expect(greeting(shellHost({}))).toBe('skep bare 10.0.0.21 ops'));
  it('reports a stopped Docker if it has containers in the default or the configured data directory', () => {
    const containers = shellHost({});
    containers.write('var/lib/docker/containers/one/config', '');
    expect(greeting(containers)).toBe('skep none 10.0.0.21 ops');
    const settings = shellHost({});
    settings.command('dockerd', '', 'usr/sbin');
    settings.write('etc/docker/daemon.json', '{"data-root": "/data"}');
    expect(greeting(settings)).toBe('skep none 10.0.0.21 ops');
  });
  it('treats an interrupted installation as not installed, even if its engine failed to start', () => {
    const host = shellHost({});
    host.command('dockerd', '', 'usr/sbin');
    expect(greeting(host)).toBe('skep bare 10.0.0.21 ops');
    host.write('etc/docker/key.json', '');
    host.write('run/skep-engine/new', '');
    expect(greeting(host)).toBe('skep bare 10.0.0.21 ops');
  });
  it('does not treat a socket without a listener as an engine', () => {
    const host = shellHost({});
    host.write('var/run/docker.sock', '');
    host.write('var/lib/docker/containers/one/config', '');
    const listening = (...paths: string[]) =>
      host.write('proc/net/unix', paths.map((path) => `0: 2 ${path}\n`).join(''));
    listening('/run/systemd/private', '/run/docker.sock');
    expect(greeting(host)).toBe('skep yes 10.0.0.21 ops');
    listening('/run/systemd/private');
    expect(greeting(host)).toBe('skep none 10.0.0.21 ops');
    // Here the sockets of another network are listed.
    listening();
    expect(greeting(host)).toBe('skep yes 10.0.0.21 ops');
  });
});

describe('a tunnel', () => {
  it('opens once the host confirms access to the socket, ignoring earlier output', async () => {
    const { open, killed } = saying({ out: 'Welcome!\nskep yes 10.0.0.21 ops\n' });
    const tunnel = await open();
    expect(tunnel.address).toBe('10.0.0.21');
    tunnel.close();
    expect(killed).toEqual(['killed']);
  });
  it.each([
    [
      { out: 'skep no 10.0.0.21 ops\n' },
      'ops has no permission to use the Docker socket on the host: sudo usermod -aG docker ops',
    ],
    [{ out: 'skep bare 10.0.0.21 ops\n' }, 'Docker is not installed'],
    [{ out: 'skep none 10.0.0.21 ops\n' }, 'its Docker is not running: systemctl start docker on the host'],
    [
      { err: 'ops@w1: Permission denied (publickey).\n', code: 255 },
      'ops@w1: Permission denied (publickey). skep never enters a password or passphrase, so load an encrypted key with ssh-add. This command must work without a prompt: ssh ops@w1',
    ],
    [
      {
        err: 'sign_and_send_pubkey: signing failed: agent refused operation\nops@w1: Permission denied (publickey).\n',
        code: 255,
      },
      'Your SSH agent refused to use the key',
    ],
    [
      { out: 'This account is not available.\n', code: 1 },
      'the login succeeded, but no command ran: the server said: This account is not available.',
    ],
    [
      { out: 'Please login as the user "ubuntu" rather than the user "root".\n\n', code: 142 },
      'the server said: Please login as the user "ubuntu"',
    ],
    [{ code: 1 }, 'the login succeeded, but no command ran: skep needs a shell on the host'],
    [
      { err: CHANGED, code: 255 },
      'its host key is not the one in /home/me/.ssh/known_hosts:7, but ED25519 SHA256:n3w/+: was the host reinstalled, or is this another server? If the change is expected: skep trust NAME w1',
    ],
    [
      { err: 'No ED25519 host key is known for w1 and you have requested strict checking.\n', code: 255 },
      'the host key is unknown',
    ],
  ])('fails with an explanation after %o', async (said, why) => {
    const { open, killed } = saying(said);
    await expect(open()).rejects.toThrow(why);
    expect(killed).toEqual(['killed']);
  });
});

it('a first login that hangs names an agent that waits for approval', async () => {
  const clock = createVirtualClock(0);
  const { open } = saying({ err: "Warning: Permanently added 'w1' (ED25519) to the list of known hosts.\n" });
  const failure = open(clock).catch(String);
  await new Promise(setImmediate);
  await clock.step(15_000);
  expect(await failure).toMatch(/no response within 15 s.* SSH agent/);
});
