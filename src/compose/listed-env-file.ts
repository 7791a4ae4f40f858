import { isUtf8 } from 'node:buffer';

/**
 * Diagnoses a file listed under `env_file`. The Docker CLI parses it with different rules than `env`: a value ends at
 * the line end and retains its quotes. The CLI's errors quote the file's content, so skep reports these messages
 * instead. Pure.
 */

/** The line limit of Go's scanner (bufio.MaxScanTokenSize). */
const MAX_LINE_BYTES = 65_536;

/** Describes what the CLI rejects in the file, without any value. `file` is the name to show. */
export function describeEnvFileError(bytes: Buffer, file: string): string {
  let line = 0;
  for (let start = 0; start < bytes.length; line += 1) {
    const end = bytes.indexOf('\n', start);
    const lineEnd = end === -1 ? bytes.length : end;
    const error = envLineError(bytes.subarray(start, lineEnd));
    if (error !== null) return `${file}:${line + 1}${error}`;
    start = lineEnd + 1;
  }
  return `docker cannot read ${file}`;
}

function envLineError(line: Buffer): string | null {
  if (!isUtf8(line)) return ' is not UTF-8 text';
  if (line.length >= MAX_LINE_BYTES) return ' is longer than 64 kB';
  const text = line.toString().trimStart();
  const [name = ''] = text.split('=');
  if (text === '' || text.startsWith('#') || (name !== '' && !/\s/.test(name))) return null;
  return ': expected NAME=value on a single line, without export';
}
