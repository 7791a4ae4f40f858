import { Readable } from 'node:stream';
import type { GitSource } from '../../model/installed/routes.ts';
import { decodeFile } from '../../spec-files/delivery/cluster-files.ts';
import { failuresOf, runOnServer, type ServerAccess } from './server-scripts.ts';

/** One line for each manager that cannot read the repository. */
export async function checkGitAccess(
  access: ServerAccess,
  managers: readonly string[],
  { url, branch, knownHosts }: GitSource,
  key: string | undefined,
): Promise<readonly string[]> {
  const variables = { URL: url, BRANCH: branch, KNOWN_HOSTS: knownHosts };
  const failures = await failuresOf(managers, (name) =>
    runOnServer(access, name, 'check-git', variables, { input: Readable.from([decodeFile(key)]) }),
  );
  return failures.map((failure) => failure.replace(': ', `: cannot read ${url}: `));
}
