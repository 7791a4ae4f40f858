/** Parses the response of `GET /containers/ID/logs?timestamps=1`, in bounded memory. */

interface LogRecord {
  /** In ms since the epoch. */
  readonly at: number;
  readonly stream: 'stdout' | 'stderr';
  readonly text: string;
}

/** Longer lines are truncated. This is below the 16 KiB at which Docker splits a line and repeats its timestamp. */
export const MAX_LOG_LINE_BYTES = 8_192;
const HEADER_BYTES = 8;
const NEWLINE = 10;
const STREAMS = ['stdout', 'stdout', 'stderr', 'error'] as const;

export interface LogParser {
  /** Returns the lines that this chunk completes. Throws if the engine reports an error in the stream. */
  push(chunk: Buffer): readonly LogRecord[];
  /** Returns the lines without a final newline. */
  flush(): readonly LogRecord[];
}

/** @param isTty a container with a terminal has one raw stream. Otherwise each frame has an 8-byte header */
export function createLogParser(isTty: boolean): LogParser {
  const partial = { stdout: emptyLine(), stderr: emptyLine() };
  let header = Buffer.alloc(0);
  let stream: (typeof STREAMS)[number] = 'stdout';
  let remaining = isTty ? Number.POSITIVE_INFINITY : 0;

  function takeLine(from: LogRecord['stream']): LogRecord {
    const { parts, isTruncated } = partial[from];
    partial[from] = emptyLine();
    const line = Buffer.concat(parts).toString().replace(/\r$/, '');
    const [prefix = '', timestamp = ''] = /^(\d{4}-\d\d-\d\dT\S+) /.exec(line) ?? [];
    const text = line.slice(prefix.length) + (isTruncated ? ' … (truncated)' : '');
    return { at: Date.parse(timestamp) || 0, stream: from, text };
  }

  function splitLines(from: LogRecord['stream'], payload: Buffer, records: LogRecord[]): void {
    for (let start = 0; start < payload.length;) {
      const newline = payload.indexOf(NEWLINE, start);
      const end = newline < 0 ? payload.length : newline;
      const line = partial[from];
      const kept = payload.subarray(start, Math.min(end, start + MAX_LOG_LINE_BYTES - line.bytes));
      // Copied, so that a partial line does not retain the whole chunk.
      if (kept.length > 0) line.parts.push(newline < 0 ? Buffer.from(kept) : kept);
      line.bytes += kept.length;
      line.isTruncated ||= kept.length < end - start;
      if (newline >= 0) records.push(takeLine(from));
      start = end + 1;
    }
  }

  return {
    push(chunk) {
      const records: LogRecord[] = [];
      for (let offset = 0; offset < chunk.length;) {
        const size = Math.min(remaining || HEADER_BYTES - header.length, chunk.length - offset);
        const part = chunk.subarray(offset, offset + size);
        offset += size;
        if (remaining > 0) {
          remaining -= size;
          if (stream === 'error') throw new Error(part.toString().trim());
          splitLines(stream, part, records);
          continue;
        }
        header = Buffer.concat([header, part]);
        if (header.length < HEADER_BYTES) continue;
        stream = STREAMS[header[0] ?? 0] ?? 'stdout';
        remaining = header.readUInt32BE(4);
        header = Buffer.alloc(0);
      }
      return records;
    },
    flush: () => (['stdout', 'stderr'] as const).filter((from) => partial[from].bytes > 0).map(takeLine),
  };
}

const emptyLine = (): { parts: Buffer[]; bytes: number; isTruncated: boolean } => ({
  parts: [],
  bytes: 0,
  isTruncated: false,
});
