import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Lexer } from 'yaml';
import { declaredNameOf } from '../../../src/operations/deploy/choose-name.ts';
import { aReleasedTeam, composeWith } from '../support/team.ts';

it("parses the Compose file of a routine release once, and production's once, and runs git at most six times", async () => {
  const { ana, release } = await aReleasedTeam({ '.dockerignore': '/clusters\n/.skep\n' });
  await ana.commit('Change 1', { 'compose.yaml': composeWith(1) });
  // For a commit that the remote's main lacks, git also computes the patch IDs.
  ana.git('push');
  const lex = vi.spyOn(Lexer.prototype, 'lex');
  onTestFinished(() => lex.mockRestore());
  const trace = join(ana.directory, '.git/trace');
  // The controller runs only while the command waits, so it loads nothing here.
  await ana.deploy({ timeoutMs: 0, env: { GIT_TRACE: trace } });
  const loadsOf = (code: number): number => lex.mock.calls.filter(([text]) => text.includes(`CODE: "${code}"`)).length;
  expect([release().commit?.commit, loadsOf(1), loadsOf(0)]).toEqual([ana.head(), 1, 1]);
  const commands = readFileSync(trace, 'utf8').match(/built-in: git .*/g);
  expect(commands?.length, commands?.join('\n')).toBeLessThanOrEqual(6);
});

it.each([
  ['name: Shop # comment\r\nservices:\r\n  web: {image: web}\r\n', 'shop'],
  ['services:\n  web: {image: web}\nvolumes:\n  data:\n    name: data\n', undefined],
  ['name:\n\n  shop-$STAGE\nservices:\n  web: {image: web}\n', 'shop-live'],
  ['name: first\nservices:\n  web: {image: web}\n---\nname: shop\n', 'shop'],
  ['x-name: &name shop\nname: *name\nservices:\n  web: {image: web}\n', 'shop'],
  ['"name": shop\nservices:\n  web: {image: web}\n', 'shop'],
  ['{name: shop, services: {web: {image: web}}}', 'shop'],
])('finds the name in %j', (text, name) => {
  const read = (path: string) =>
    ({ kind: 'file', bytes: Buffer.from(path === '/p/.env' ? 'STAGE=live' : text) }) as const;
  expect(declaredNameOf({ compose: ['/p/compose.yaml'], env: '/p/.env' }, read)).toBe(name);
});
