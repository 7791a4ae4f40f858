import { type ChildProcess, spawn } from 'node:child_process';
import { EventEmitter } from 'node:events';
import { existsSync } from 'node:fs';
import { PassThrough, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { readScript, runScript } from '../../../src/providers/remote/ssh/run-script.ts';
import { shellHost } from '../../support/hosts/shell-host.ts';

const way = { ssh: 'w1', hostKey: null, options: { user: null, identityFile: null, config: null, jump: null } };
const signal = new AbortController().signal;
const overrides = { target: way, script: 'true', session: { knownHostsFile: null, via: null }, limitMs: 20_000 };

/** What `runScript` makes of an ssh that says this and ends. */
function run({ out = '', err = '', code }: { out?: string; err?: string; code: number }): Promise<string> {
  const dead = (): ChildProcess => {
    const child = Object.assign(new EventEmitter(), {
      ...{ stdin: new PassThrough(), stdout: new PassThrough(), stderr: new PassThrough() },
      kill: () => true,
    });
    child.stdout.end(out);
    child.stderr.end(err);
    setTimeout(() => child.emit('close', code), 5);
    return child as unknown as ChildProcess;
  };
  return runScript(overrides, systemClock, signal, dead);
}

/** An ssh to a server that root logs in to. Its login shell prints text before and after each command. */
function chatty(shell = 'sh', after = "; echo Bye; printf '\\0'") {
  const host = shellHost({ id: 'echo 0' });
  const env = { PATH: `${host.root}/bin:/usr/bin:/bin`, CALLS: '/dev/null', HOME: host.root };
  return (_: string, args: string[]): ChildProcess =>
    spawn(shell, ['-c', `echo Welcome; printf 'to w1 '; ${args.at(-1)}${after}`], { env });
}

it.each(['sudo: a password is required', 'sh: 1: exec: sudo: not found'])(
  'runScript explains how to grant root access after: %s',
  async (err) => expect(run({ err, code: 1 })).rejects.toThrow('or let this user run sudo without a password'),
);

it('runScript reports the last line of any other error', async () =>
  expect(run({ err: 'ssh: connect to host w1 port 22: Connection refused\n', code: 255 })).rejects.toThrow(
    'ssh: connect to host w1 port 22: Connection refused',
  ));

it('runScript reports that the user has no shell', async () =>
  expect(run({ out: 'This account is not available.\n', code: 1 })).rejects.toThrow('skep needs a shell on the host'));

const has = (shell: string): boolean => ['/bin', '/usr/bin'].some((at) => existsSync(`${at}/${shell}`));

describe.each(['sh', 'bash', 'fish', 'tcsh'].filter(has))('login shell output (%s)', (shell) => {
  const read = async (script: string): Promise<Buffer> =>
    buffer(await readScript({ ...overrides, script }, systemClock, signal, chatty(shell)));

  it('never gets into the output data, whatever that contains', async () => {
    expect(await read(`printf 'a\\0b\\377\\n\\n'`)).toEqual(Buffer.from('a\0b\xff\n\n', 'latin1'));
    expect(await read('true')).toEqual(Buffer.alloc(0));
    expect((await read('head -c 3000000 /dev/zero')).equals(Buffer.alloc(3_000_000))).toBe(true);
  });
  it("is not treated as the script's output", async () => {
    expect(await runScript({ ...overrides, script: 'echo one; echo two' }, systemClock, signal, chatty(shell))).toBe(
      'two',
    );
  });
  it("does not get into the script's input", async () => {
    const data = Buffer.from([...Array(70_000).keys()]);
    const script = `[ "$(cksum)" = "$(printf '${'\\1\\2\\3'.repeat(2)}' | cksum)" ] && echo "it's\nwhole"`;
    const input = Readable.from([Buffer.from([1, 2, 3]), Buffer.from([1, 2, 3])]);
    expect(await runScript({ ...overrides, script, input }, systemClock, signal, chatty(shell))).toBe('whole');
    const count = { ...overrides, script: 'wc -c', input: Readable.from([data]) };
    expect(await runScript(count, systemClock, signal, chatty(shell))).toBe('70000');
  });
});

it('output data is complete for a reader that starts after ssh has exited', async () => {
  // As tar writes. What is behind the last block waits until the first one is read.
  const script = 'for i in 1 2; do head -c 10240 /dev/zero; sleep 0.1; done';
  const data = await readScript({ ...overrides, script }, systemClock, signal, chatty());
  await systemClock.sleep(1_000);
  expect(await buffer(data)).toHaveLength(20_480);
});

it('truncated output data is rejected, even if ssh exits successfully', async () => {
  const cutting = (_: string, args: string[]): ChildProcess => chatty()(_, [`${args.at(-1)} | head -c 1000`]);
  const script = 'head -c 5000 /dev/zero';
  const data = await readScript({ ...overrides, script }, systemClock, signal, cutting);
  await expect(buffer(data)).rejects.toThrow('cut off');
  await expect(runScript({ ...overrides, script }, systemClock, signal, cutting)).rejects.toThrow('cut off');
});

it('a failed script is reported with its last line, and its output data is rejected', async () => {
  const script = 'echo half; echo "no room" >&2; exit 3';
  await expect(runScript({ ...overrides, script }, systemClock, signal, chatty('sh', ''))).rejects.toThrow('no room');
});
