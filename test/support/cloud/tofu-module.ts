import { spawn } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { onTestFinished } from 'vitest';
import { removeFolder } from '../remove-folder.ts';

const at = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
const PROGRAM = at('../../../programs/tofu.js');
const TAPE = at('../../programs/tofu/tape.mjs');

/** A module whose machines are containers, and skep's program for it. */
export interface TofuModule {
  readonly folder: string;
  /** Runs the program once, as skep does. */
  ask(request: object): Promise<unknown>;
  /** The program as a process. Its answer is null when it ended without one. */
  start(request: object): { readonly pid: number; readonly answer: Promise<unknown> };
  /** Corrects the module's text. */
  edit(from: string, to: string): void;
  /** What a person does with `tofu` in the module's directory. Nothing happens when the answers come from a tape. */
  byHand(...args: string[]): Promise<string>;
}

/** A command that is there: OpenTofu or Terraform. */
export interface RealTofu {
  readonly command: string;
  readonly env: Readonly<Record<string, string>>;
  /** What lies beside the module: name → text. */
  readonly files?: Readonly<Record<string, string>>;
}

/**
 * @param tape the name of the tape that `tofu` answers from
 * @param real the real command that writes the tape instead. Without a tape it is asked directly
 * @param module the file of the module, seen from test/programs/tofu
 */
export function layModule(tape: string | null, real?: RealTofu, module = 'main.tf'): TofuModule {
  const folder = mkdtempSync(join(tmpdir(), 'skep-module-'));
  onTestFinished(() => removeFolder(folder));
  const bin = join(folder, '.bin');
  mkdirSync(bin);
  copyFileSync(at(`../../programs/tofu/${module}`), join(folder, 'main.tf'));
  for (const [name, content] of Object.entries(real?.files ?? {})) writeFileSync(join(folder, name), content);
  if (tape === null && real) symlinkSync(real.command, join(bin, 'tofu'));
  else writeFileSync(join(bin, 'tofu'), `#!/bin/sh\nexec "${process.execPath}" "${TAPE}" "$@"\n`);
  if (tape !== null) chmodSync(join(bin, 'tofu'), 0o755);
  const recording = { TOFU_TAPE: at(`../../programs/tofu/fixtures/${tape}.json`), TOFU_AT: join(folder, '.at') };
  if (tape !== null && real) rmSync(recording.TOFU_TAPE, { force: true });
  const env = { PATH: `${bin}:/usr/bin:/bin`, ...real?.env, ...recording, ...(real && { TOFU_REAL: real.command }) };

  function start(request: object) {
    const child = spawn(process.execPath, [PROGRAM, folder], { env, cwd: '/', detached: true });
    const ended = new Promise((resolve) => child.once('close', resolve));
    child.stdin.end(JSON.stringify({ v: 1, owner: 'me', settings: SETTINGS, ...request }));
    const answer = Promise.all([text(child.stdout), text(child.stderr), ended]).then(([out, said, code]) => {
      if (code !== null && said !== '') throw new Error(said);
      return out === '' ? null : JSON.parse(out);
    });
    return { pid: child.pid as number, answer };
  }
  return {
    folder,
    start,
    ask: (request) => start(request).answer,
    edit: (from, to) => {
      const file = join(folder, 'main.tf');
      writeFileSync(file, readFileSync(file, 'utf8').replace(from, to));
    },
    async byHand(...args) {
      if (!real) return '';
      const child = spawn(real.command, args, { env, cwd: folder, stdio: ['ignore', 'pipe', 'pipe'] });
      const ended = new Promise((resolve) => child.once('close', resolve));
      const [out, said, code] = await Promise.all([text(child.stdout), text(child.stderr), ended]);
      if (code !== 0) throw new Error(`${out}${said}`);
      return out;
    },
  };
}

const SETTINGS = { image: 'skep-test-service:1', command: ['sleep', '100000'] };

/** A request for a machine of this name. */
export const creation = (name: string, zone: string | null = null) => ({
  do: 'create',
  machine: {
    name,
    zone,
    userData: `#cloud-config\n# of ${name}\n`,
    tags: { 'skep-owner': 'me', 'skep-cluster': 'prod' },
  },
});

export const deletion = (name: string, id: string) => ({ do: 'delete', machine: { id, name } });
