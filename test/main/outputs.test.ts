import { Writable } from 'node:stream';
import { expect, it } from 'vitest';
import { lossyFile, lossyLines } from '../../src/main/outputs.ts';

it('an output drops lines instead of buffering them all for a stalled reader', () => {
  const stuck = new Writable({ write: () => {} });
  const write = lossyLines(stuck as unknown as NodeJS.WriteStream);
  for (let i = 0; i < 5_000; i++) write('x'.repeat(1_000));
  expect(stuck.writableLength).toBeLessThan(2_000_000);
});

it('an output drops a line that cannot be written to its file', () => {
  expect(() => lossyFile('/nonexistent/skep.log')('a line\n')).not.toThrow();
});
