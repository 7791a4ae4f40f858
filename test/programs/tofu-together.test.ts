import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { removeFolder } from '../support/remove-folder.ts';

type Request = { readonly name: string };
type Work = (take: () => readonly Request[]) => Promise<ReadonlyMap<Request, string>>;
const url = new URL('../../programs/tofu/together.js', import.meta.url).href;
const { together } = (await import(url)) as {
  together(path: string, request: Request, work: Work): Promise<string>;
};

function aSocket(): string {
  const folder = mkdtempSync(join(tmpdir(), 'skep-together-'));
  onTestFinished(() => removeFolder(folder));
  return join(folder, 'socket');
}
const answersTo = (requests: readonly Request[], by: string) =>
  new Map(requests.map((each) => [each, `${each.name} by ${by}`]));

it('one tofu process handles the requests that others submit meanwhile', async () => {
  const path = aSocket();
  const first = together(path, { name: 'one' }, async (take) => {
    await expect.poll(() => take()).toHaveLength(3);
    return answersTo(take(), 'the first');
  });
  const never: Work = () => Promise.reject(new Error('two work at once'));
  // They come when the first one is at work.
  const others = ['two', 'three'].map((name) => together(path, { name }, never));
  expect(await Promise.all([first, ...others])).toEqual(['one', 'two', 'three'].map((name) => `${name} by the first`));
});

it('the next tofu process handles the requests that the first did not take', async () => {
  const path = aSocket();
  const first = together(path, { name: 'one' }, async (take) => {
    const taken = take();
    await expect.poll(() => take()).toHaveLength(2);
    return answersTo(taken, 'the first');
  });
  const second = together(path, { name: 'two' }, async (take) => answersTo(take(), 'the second'));
  expect(await Promise.all([first, second])).toEqual(['one by the first', 'two by the second']);
});

it('a failed tofu process leaves its work to the next', async () => {
  const path = aSocket();
  const first = together(path, { name: 'one' }, async (take) => {
    await expect.poll(() => take()).toHaveLength(2);
    throw new Error('it failed');
  });
  const second = together(path, { name: 'two' }, async (take) => answersTo(take(), 'the second'));
  expect(await Promise.allSettled([first, second])).toMatchObject([
    { status: 'rejected' },
    { value: 'two by the second' },
  ]);
});

it('the socket of a killed tofu process does not block others', async () => {
  const path = aSocket();
  // A file that nobody listens on refuses like the socket of a dead process.
  writeFileSync(path, '');
  expect(await together(path, { name: 'one' }, async (take) => answersTo(take(), 'the first'))).toBe(
    'one by the first',
  );
});
