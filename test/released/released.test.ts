import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { EVENTS } from '../../src/base/events.ts';
import { EXIT } from '../../src/base/exit.ts';
import type { CliContext } from '../../src/cli/context.ts';
import { runCli } from '../../src/cli/run-cli.ts';
import { fieldsOf } from '../support/release/schema-fields.ts';

/**
 * What people type, write and read, as released versions had it. A file here is never changed: whatever it names goes on
 * working in every later version. To record a new version, once it is out: `RECORD=v0.4 npx vitest run test/released`.
 */
const HERE = new URL('./', import.meta.url).pathname;
const SCHEMAS = new URL('../../manifests/schema/', import.meta.url).pathname;

interface Surface {
  /** Command → its arguments, in order, and its flags. */
  readonly commands: Readonly<
    Record<string, { readonly arguments: readonly string[]; readonly flags: readonly string[] }>
  >;
  /** Schema file → every field, with the values that it takes where they are listed. */
  readonly fields: Readonly<Record<string, readonly string[]>>;
  readonly events: readonly string[];
  /** By the names under which the snapshots store them. */
  readonly exitCodes: Readonly<Record<string, number>>;
}

const now = await surface();
if (process.env.RECORD) writeFileSync(`${HERE}${process.env.RECORD}.json`, `${JSON.stringify(now, null, 1)}\n`);

describe.each(readdirSync(HERE).filter((name) => name.endsWith('.json')))('the API released in %s', (file) => {
  const then = JSON.parse(readFileSync(HERE + file, 'utf8')) as Surface;

  it.each(Object.entries(then.commands))('still accepts: skep %s', (name, { arguments: args, flags }) => {
    const today = now.commands[name];
    expect(flags.filter((flag) => !today?.flags.includes(flag))).toEqual([]);
    // A required argument may become optional.
    const accepts = (arg: string, index: number) =>
      [arg, `[${arg.slice(1, -1)}]`].includes(today?.arguments[index] ?? '');
    expect(args.filter((arg, index) => !accepts(arg, index))).toEqual([]);
    // A further argument may be left out.
    expect(today?.arguments.slice(args.length).filter((arg) => arg.startsWith('<'))).toEqual([]);
  });

  it.each(Object.entries(then.fields))('still has all its fields and values: %s', (schema, fields) => {
    expect(fields.filter((field) => !now.fields[schema]?.includes(field))).toEqual([]);
  });

  it('still has all its events and exit codes', () => {
    expect(then.events.filter((code) => !now.events.includes(code))).toEqual([]);
    expect(now.exitCodes).toMatchObject(then.exitCodes);
  });
});

async function surface(): Promise<Surface> {
  const names = [...(await outputOf('help', '--all')).matchAll(/^ {2}([a-z][a-z-]*)(?=[ |])/gm)].map((m) => m[1] ?? '');
  const commands = names
    .filter((name) => name !== 'help')
    .map(async (name) => {
      const help = await outputOf(name, '--help');
      const [usage = ''] = help.split('\n');
      const args = [...usage.matchAll(/<[^>]+>|\[[^\]]+\]/g)].map((m) => m[0]).filter((arg) => arg !== '[options]');
      const flags = [...help.matchAll(/^ {2}(-[^ ].*?)(?: {2}|$)/gm)].flatMap(
        (m) => (m[1] ?? '').match(/--?[a-z][a-z-]*/g) ?? [],
      );
      return [name, { arguments: args, flags: [...new Set(flags)] }] as const;
    });
  const schemas = readdirSync(SCHEMAS).map(
    (file) => [file, [...new Set(fieldsOf(JSON.parse(readFileSync(SCHEMAS + file, 'utf8')), ''))]] as const,
  );
  return {
    commands: Object.fromEntries(await Promise.all(commands)),
    fields: Object.fromEntries(schemas),
    events: Object.keys(EVENTS).sort(),
    exitCodes: { ...EXIT, asWanted: EXIT.success, trouble: EXIT.failure },
  };
}

async function outputOf(...args: readonly string[]): Promise<string> {
  const said: string[] = [];
  const out = { write: (more: string) => void said.push(more), isTTY: false, columns: () => 400, rows: () => 50 };
  const context = { stdout: out, stderr: out, env: {}, cwd: '/', version: '0.0.0' } as unknown as CliContext;
  expect(await runCli(args, context)).toBe(0);
  return said.join('');
}
