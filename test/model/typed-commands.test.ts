import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { AWS_CLI, ON_CONTROLLER_HOST, ON_SERVER, REMEDIATION_COMMANDS, SKEP } from '../../src/model/commands.ts';

/**
 * Each command that skep prints is taken out of what skep printed, and typed where skep says it, by a call of `runAdvice`. This
 * finds those calls, and the names of the tests are the table of them.
 */

/** Commands that no test can type. */
const EXCEPTIONS: Readonly<Record<string, string>> = {
  'ON_CONTROLLER_HOST.loadModule': 'it changes the kernel of the machine on which tests run',
  'ON_CONTROLLER_HOST.persistModule': 'as above',
  'ON_CONTROLLER_HOST.setLimits': 'as above',
  'ON_SERVER.enableNtp': 'as above',
  'ON_SERVER.installUpdates': 'it asks mirrors of the internet',
};

const tests = fileURLToPath(new URL('..', import.meta.url));
const GROUPS = { SKEP, REMEDIATION_COMMANDS, ON_SERVER, ON_CONTROLLER_HOST, AWS_CLI };
const CALL =
  /\b(?:runAdvice|applyRemediation)\w*\([^;]*?\b((?:SKEP|REMEDIATION_COMMANDS|ON_SERVER|ON_CONTROLLER_HOST|AWS_CLI)\.\w+)\(/g;

const calls = readdirSync(tests, { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.test.ts'))
  .flatMap((file) =>
    [...readFileSync(join(tests, file), 'utf8').matchAll(CALL)].map(([, command = '']) => ({ command, file })),
  );
const commands = Object.entries(GROUPS).flatMap(([group, all]) => Object.keys(all).map((name) => `${group}.${name}`));
const table = commands.map((command) => {
  const files = calls.flatMap((call) => (call.command === command ? [call.file] : []));
  return { command, files: [...new Set(files)] };
});

it.each(table.filter(({ command }) => !(command in EXCEPTIONS)))('$command is run by $files', ({ files }) =>
  expect(files).not.toEqual([]),
);

it('every exempted command exists and is run by no test', () =>
  expect(table.filter(({ command, files }) => command in EXCEPTIONS && files.length === 0)).toHaveLength(
    Object.keys(EXCEPTIONS).length,
  ));
