import { Transform } from 'node:stream';
import { systemRandom } from '../../../base/random.ts';

/**
 * Extracts a remote command's output. ssh runs commands through the user's login shell, which may print its own text
 * before and after: bash reads `~/.bashrc` for such commands too, and fish and csh always read their configuration. The
 * command therefore prints a marker at the start and end of its data.
 */
export interface MarkedData {
  /** The data between the markers. The caller ends this stream. */
  readonly data: Transform;
  /** The position in the output. Data that ends `within` was truncated. */
  place(): 'before' | 'within' | 'after';
}

/** A random marker that cannot occur in the data by chance. */
export const newMark = (): string => `skep-${systemRandom.id(20)}`;

/**
 * @param onData called once, at the first byte of data
 * @param flaw called after all output has been processed; returns why the data is invalid, or null if it is complete
 */
export function markedData(mark: string, onData = (): void => {}, flaw = (): Error | null => null): MarkedData {
  const begin = Buffer.from(`${mark}\n`);
  const end = Buffer.from(mark);
  let place: ReturnType<MarkedData['place']> = 'before';
  /** Buffered bytes that may be the start of a marker. */
  let held = Buffer.alloc(0);
  const data = new Transform({
    transform(chunk: Buffer, _encoding, done) {
      held = Buffer.concat([held, chunk]);
      if (place === 'before') {
        const at = held.indexOf(begin);
        held = held.subarray(at < 0 ? Math.max(0, held.length - begin.length) : at + begin.length);
        if (at >= 0) place = 'within';
      }
      if (place === 'within') {
        const at = held.indexOf(end);
        const ready = held.subarray(0, at < 0 ? Math.max(0, held.length - end.length) : at);
        held = held.subarray(ready.length);
        if (ready.length > 0) {
          onData();
          this.push(ready);
        }
        if (at >= 0) place = 'after';
      }
      if (place === 'after') held = Buffer.alloc(0);
      done();
    },
    flush: (done) => done(flaw()),
  });
  return { data, place: () => place };
}
