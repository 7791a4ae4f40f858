import { spawn } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createSqliteLease } from '../../src/controller/store/sqlite-lease.ts';
import { removeFolder } from '../support/remove-folder.ts';

const BUILT = join(import.meta.dirname, '../../dist/controller/store/sqlite-lease.js');

/** A process that, on a line of its input, makes 20 swaps from whatever it reads and says which succeeded. */
async function racer(path: string, holder: string) {
  const main = `
    import { createSqliteLease } from ${JSON.stringify(BUILT)};
    const store = createSqliteLease(${JSON.stringify(path)}, 'me');
    await store.read();
    console.log('ready');
    await new Promise((go) => process.stdin.once('data', go));
    const won = [];
    for (let i = 0; i < 20; i += 1) {
      const seen = await store.read();
      const next = { holder: ${JSON.stringify(holder)}, term: (seen?.term ?? 0) + 1, renewals: 0, released: false };
      if (await store.swap(seen, next)) won.push(next.term);
    }
    store.close();
    console.log(JSON.stringify(won));
    process.exit(0);`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', main], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  let output = '';
  const ready = new Promise<void>((resolve) => {
    child.stdout.on('data', (chunk) => {
      output += chunk;
      resolve();
    });
  });
  const ended = new Promise<number[]>((resolve) => {
    child.on('close', () => resolve(JSON.parse(output.split('\n')[1] ?? 'null')));
  });
  return { ready, go: () => child.stdin.write('go\n'), ended };
}

it('the SQLite lease grants each term to exactly one of four racing processes', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'skep-lease-'));
  onTestFinished(() => removeFolder(directory));
  const path = join(directory, '_lease.sqlite');
  const racers = await Promise.all(['a', 'b', 'c', 'd'].map((holder) => racer(path, holder)));
  await Promise.all(racers.map(({ ready }) => ready));
  for (const { go } of racers) go();
  const terms = (await Promise.all(racers.map(({ ended }) => ended))).flat();
  expect(terms.length).toBeGreaterThan(19);
  expect(new Set(terms).size).toBe(terms.length);
  const store = createSqliteLease(path, 'me');
  onTestFinished(store.close);
  expect((await store.read(new AbortController().signal))?.term).toBe(Math.max(...terms));
});
