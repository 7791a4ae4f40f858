import { expect, it, onTestFinished, vi } from 'vitest';
import { Lexer } from 'yaml';
import { aReleasedProject } from '../support/released-project.ts';

it("parses the Compose file of a routine release once, and production's once", async () => {
  const { put, run, release } = await aReleasedProject();
  await put('My.Shop', {
    'compose.yaml': 'services: {web: {build: ., env_file: .env}, cache: {image: "memcached:2"}}',
  });
  const before = release();
  const lex = vi.spyOn(Lexer.prototype, 'lex');
  onTestFinished(() => lex.mockRestore());
  // The controller runs only while the command waits, so it loads nothing here.
  await run('deploy', 'demo', 'My.Shop', '--yes', '--timeout', '0s');
  const loadsOf = (image: string): number => lex.mock.calls.filter(([source]) => source.includes(image)).length;
  expect(release()).not.toEqual(before);
  expect([loadsOf('memcached:2'), loadsOf('memcached:1')]).toEqual([1, 1]);
});
