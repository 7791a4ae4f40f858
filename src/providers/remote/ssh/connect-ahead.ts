import type { Duplex } from 'node:stream';

/**
 * Lets a caller open one stream before it is needed. If that fails, or the stream closes meanwhile, `connect` opens another.
 * @param ended closes a stream that was never used
 */
export function withConnectAhead(open: () => Promise<Duplex>, ended: Promise<void>) {
  let ahead: Promise<Duplex | null> | null = null;
  void ended.then(async () => (await ahead)?.destroy());
  return {
    connectAhead(): void {
      ahead ??= open().then(
        (stream) => stream.on('error', () => {}), // `connect` then finds it closed
        () => null,
      );
    },
    async connect(): Promise<Duplex> {
      const opening = ahead;
      ahead = null;
      const stream = opening && (await opening);
      return stream?.readable ? stream : open();
    },
  };
}
