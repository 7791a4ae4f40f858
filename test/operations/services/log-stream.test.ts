import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createLogParser, MAX_LOG_LINE_BYTES } from '../../../src/docker/log-stream.ts';

const TIME = '2026-01-02T03:04:05.678901234Z';
const AT = Date.UTC(2026, 0, 2, 3, 4, 5, 678);

function frame(stream: number, text: string): Buffer {
  const header = Buffer.from([stream, 0, 0, 0, 0, 0, 0, 0]);
  header.writeUInt32BE(Buffer.byteLength(text), 4);
  return Buffer.concat([header, Buffer.from(text)]);
}

describe('the log parser', () => {
  it('yields the same lines wherever the chunks end', () => {
    const bytes = Buffer.concat([
      frame(1, `${TIME} grüße\n`),
      frame(2, ''),
      frame(2, `${TIME} \n${TIME} oops\n`),
      frame(1, `${TIME} last`),
    ]);
    fc.assert(
      fc.property(fc.integer({ min: 1, max: bytes.length }), (size) => {
        const parser = createLogParser(false);
        const chunks = Array.from({ length: Math.ceil(bytes.length / size) }, (_, i) =>
          bytes.subarray(i * size, (i + 1) * size),
        );
        expect([...chunks.flatMap((chunk) => parser.push(chunk)), ...parser.flush()]).toEqual([
          { at: AT, stream: 'stdout', text: 'grüße' },
          { at: AT, stream: 'stderr', text: '' },
          { at: AT, stream: 'stderr', text: 'oops' },
          { at: AT, stream: 'stdout', text: 'last' },
        ]);
      }),
      { seed: 1 },
    );
  });

  it('truncates an endless line, and continues after it', () => {
    const parser = createLogParser(true);
    parser.push(Buffer.from(`${TIME} `));
    for (let i = 0; i < 100; i++) parser.push(Buffer.alloc(65_536, 'x'));
    const [long, next] = parser.push(Buffer.from(`\r\n${TIME} next\r\n`));
    expect(long?.text).toMatch(/^x+ … \(truncated\)$/);
    expect(long?.text.length).toBeLessThan(MAX_LOG_LINE_BYTES);
    expect(next?.text).toBe('next');
  });

  it('throws the error that the engine puts into the stream', () =>
    expect(() => createLogParser(false).push(frame(3, 'Error grabbing logs: corrupt\n'))).toThrow(
      'Error grabbing logs',
    ));
});
