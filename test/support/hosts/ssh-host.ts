import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { HostsBlock } from '../../../src/model/cluster-spec/hosts-schema.ts';
import { makeKey } from './sshd.ts';

/** A server of people's own, as ssh sees it: OpenSSH's server on loopback, with a small engine at Docker's usual path. */
export interface SshHost {
  /** The private key of its user. */
  readonly key: string;
  /** Writes a configuration for `ssh -F`, with these lines more. Returns what a document has under `hosts.ssh`. */
  client(...lines: string[]): HostsBlock['ssh'];
  /** The public key of its user. */
  readonly userKey: string;
  /** What the server has logged. */
  readonly log: () => string;
  end(): Promise<void>;
}

/** The port of all of them. */
export const PORT = 22_078;

export interface SshHostOptions {
  /** Of loopback. */
  readonly address: string;
  /** Lines for sshd's configuration. */
  readonly sshd?: readonly string[];
  /** What stands before the key in `authorized_keys`. */
  readonly key?: string;
  /** The public keys of others who may log in. */
  readonly others?: readonly string[];
  /** The API version of its engine. Null: there is no engine. */
  readonly api?: string | null;
}

/** The server has a /run of its own, so that nothing there leads to an engine of this machine. That takes root. */
export async function startSshHost({
  address,
  sshd = [],
  key = '',
  others = [],
  api = '1.41',
}: SshHostOptions): Promise<SshHost> {
  const dir = mkdtempSync(join(tmpdir(), 'skep-host-'));
  const at = (...names: string[]): string => join(dir, ...names);
  for (const name of ['host', 'user']) makeKey(at(name));
  const userKey = readFileSync(at('user.pub'), 'utf8');
  writeFileSync(at('authorized'), [`${key}${userKey}`, ...others].join('\n'));
  mkdirSync(at('run', 'sshd'), { recursive: true });
  const engine = api === null ? null : await startEngine(at('run', 'docker.sock'), api);
  const config = [
    ...sshd,
    `ListenAddress ${address}:${PORT}`,
    `HostKey ${at('host')}`,
    `AuthorizedKeysFile ${at('authorized')}`,
    ...['PidFile none', 'StrictModes no', 'UsePAM no'],
  ];
  writeFileSync(at('sshd'), config.join('\n'));
  const start = `mount --bind ${at('run')} /run && exec /usr/sbin/sshd -D -e -f ${at('sshd')}`;
  const server: ChildProcess = spawn('unshare', ['-m', 'sh', '-c', start], { stdio: ['ignore', 'ignore', 'pipe'] });
  let log = '';
  server.stderr?.setEncoding('utf8').on('data', (text: string) => {
    log += text;
  });
  await listening(address, PORT, server, () => log);
  let count = 0;
  return {
    key: at('user'),
    client(...lines) {
      const file = at(`client${count++}`);
      const own = [`Port ${PORT}`, `IdentityFile ${at('user')}`, `UserKnownHostsFile ${at('known')}`];
      writeFileSync(file, [...lines, ...own].join('\n'));
      return { user: 'root', identityFile: null, config: file, jump: null };
    },
    userKey,
    log: () => log,
    async end() {
      server.kill();
      await new Promise((gone) => server.once('close', gone));
      await new Promise<void>((gone) => (engine ? engine.close(() => gone()) : gone()));
      rmSync(dir, { recursive: true, force: true });
    },
  };
}

/** The part of Docker's API that its client asks first. */
export async function startEngine(path: string, ApiVersion: string): Promise<Server> {
  const server = createServer(({ url = '' }, response) => {
    const body = url.endsWith('/version') ? JSON.stringify({ ApiVersion, Version: '28.5.2', Os: 'linux' }) : 'OK';
    response
      .writeHead(200, { 'content-type': 'application/json', 'api-version': ApiVersion, ostype: 'linux' })
      .end(body);
  });
  await new Promise<void>((ready) => server.listen(path, ready));
  return server;
}

async function listening(host: string, port: number, server: ChildProcess, log: () => string): Promise<void> {
  while (server.exitCode === null) {
    const isOpen = await new Promise<boolean>((tell) => {
      const socket = connect(port, host);
      socket.once('connect', () => tell(true)).once('error', () => tell(false));
      socket.once('connect', () => socket.destroy());
    });
    if (isOpen) return;
    await new Promise((go) => setTimeout(go, 20));
  }
  throw new Error(`sshd: ${log()}`);
}
