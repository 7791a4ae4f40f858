import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';

/**
 * Resolves a file that a cluster spec names for ssh, relative to the spec. Earlier versions resolved it against the
 * working directory, which is still used if the file exists only there.
 * @param document the absolute path of the spec
 */
export function sshFile(document: string, named: string | null): string | null {
  // ssh interprets `none` and tokens such as %d.
  if (named === null || named === 'none' || named.startsWith('%')) return named;
  if (named.startsWith('~/')) return join(homedir(), named.slice(2));
  const beside = resolve(dirname(document), named);
  return existsSync(beside) || !existsSync(named) ? beside : resolve(named);
}
