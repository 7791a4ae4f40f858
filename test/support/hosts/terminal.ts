import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, chownSync, copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify, stripVTControlCharacters } from 'node:util';
import type { Builder } from '../engine/builder.ts';
import type { ManagersSite } from './managers.ts';

const run = promisify(execFile);

/** `nobody` exists on every Debian system, so no account has to be created. */
const NOBODY = { uid: 65_534, gid: 65_534 };
/** The end of the output while skep waits for an answer. */
const QUESTION = /(?:Type yes[^\n]*: |\[y\/[nN]\] )$/;

export interface Typist {
  /** Does what a question asks for, before it is answered with yes. Gets the output so far. */
  readonly beforeAnswer?: (text: string) => Promise<unknown>;
  /** The command gets SIGKILL as soon as its output matches. */
  readonly killAt?: RegExp;
}

export interface Terminal {
  /** Runs one command in the project's directory, and answers every question with yes. */
  attempt(line: string, typist?: Typist): Promise<{ readonly code: number | 'killed'; readonly text: string }>;
  /** Like `attempt`, but returns the output, and rejects if the command fails. */
  type(line: string, typist?: Typist): Promise<string>;
  /** Writes a file of the project as the terminal's user. */
  write(file: string, text: string): void;
  /** Makes this the user's Docker. */
  useBuilder(builder: Builder): Promise<void>;
}

/** The terminal of a user who is not root, has a release of skep on the PATH, and has never logged in to the servers. */
export async function openTerminal({ laptop, hosts, archive }: ManagersSite): Promise<Terminal> {
  const home = join(dirname(laptop), 'home');
  const at = (path: string): string => join(home, path);
  chmodSync(dirname(laptop), 0o711);
  for (const directory of ['.ssh', 'bin']) mkdirSync(at(directory), { recursive: true });
  await run('tar', ['-xf', await archive(), '-C', home]);
  copyFileSync(hosts.key, at('.ssh/key'));
  writeFileSync(at('.ssh/config'), `IdentityFile ${at('.ssh/key')}\nUserKnownHostsFile ${at('.ssh/known_hosts')}\n`);
  // OpenSSH takes the home directory from /etc/passwd, where this user has none.
  writeFileSync(at('bin/ssh'), `#!/bin/sh\nexec /usr/bin/ssh -F ${at('.ssh/config')} "$@"\n`, { mode: 0o755 });
  writeFileSync(at('.gitconfig'), '[user]\nname = Ada\nemail = ada@shop.test\n');
  await run('chown', ['-R', `${NOBODY.uid}:${NOBODY.gid}`, home, laptop]);
  const env = {
    HOME: home,
    USER: 'nobody',
    TERM: 'xterm',
    PATH: `${at('bin')}:${at('skep')}:/usr/local/bin:/usr/bin:/bin`,
  };

  const attempt: Terminal['attempt'] = async (line, { beforeAnswer, killAt } = {}) => {
    const command = `stty cols 4000 rows 50; echo $$ >${at('pid')}; exec env ${line}`;
    const child = spawn('script', ['-qec', command, '/dev/null'], { ...NOBODY, cwd: laptop, env });
    let [raw, text, isKilled] = ['', '', false];
    child.stdin.on('error', () => {}); // the exit code reports a command that has stopped reading
    child.stdout.setEncoding('utf8').on('data', async (chunk: string) => {
      const before = text;
      raw += chunk;
      text = stripVTControlCharacters(raw).replaceAll('\r', '');
      if (process.env.SKEP_TEST_ECHO) process.stderr.write(text.slice(before.length));
      if (isKilled || text === before) return;
      if (killAt?.test(text)) isKilled = kill(Number(readFileSync(at('pid'), 'utf8')));
      else if (QUESTION.test(text)) {
        // A refusal ends the command, whose output then has the cause.
        const answer = await beforeAnswer?.(text).then(
          () => 'yes',
          (error) => `no: ${String(error).slice(0, 200).replaceAll('\n', ' ')}`,
        );
        child.stdin.write(`${answer ?? 'yes'}\n`);
      }
    });
    const [code] = await once(child, 'close');
    return { code: isKilled ? 'killed' : code, text };
  };
  return {
    attempt,
    async type(line, typist) {
      const { code, text } = await attempt(line, typist);
      if (code !== 0) throw new Error(`${line} exited with ${code}:\n${text}`);
      return text;
    },
    async useBuilder({ env: { DOCKER_CONFIG: config = '' } }) {
      // The plugin's cache is in the home directory of root.
      await run('cp', ['-rL', config, at('.docker')]);
      copyFileSync(join(dirname(config), 'bin/docker'), at('bin/docker'));
      await run('chown', ['-R', `${NOBODY.uid}:${NOBODY.gid}`, at('.docker'), dirname(config)]);
    },
    write(file, text) {
      writeFileSync(join(laptop, file), text);
      chownSync(join(laptop, file), NOBODY.uid, NOBODY.gid);
    },
  };
}

/** False if the process has just exited. */
function kill(pid: number): boolean {
  try {
    return process.kill(pid, 'SIGKILL');
  } catch {
    return false;
  }
}
