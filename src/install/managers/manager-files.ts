import { Readable } from 'node:stream';
import { CliError } from '../../base/exit.ts';
import { parseJson } from '../../base/parse-json.ts';
import { type FileSet, fileSetSchema, type PublishResult } from '../../model/installed/file-set.ts';
import { installedLayout } from '../../model/installed/layout.ts';
import type { FileDestination } from '../../spec-files/delivery/destination.ts';
import { onServer, type ServerAccess, WRAPPER } from './server-scripts.ts';

/** Reads and publishes file sets through the copy on a manager. */

const TIMEOUT_MS = 180_000;

/** Null if nothing has been published. Reads the disk, so that a release that does not run can still be replaced. */
export async function readFileSet({ servers, signal }: ServerAccess, machine: string): Promise<FileSet | null> {
  const { files, currentFiles } = installedLayout();
  const script = `if [ -h ${currentFiles} ]; then cat "${files}/$(readlink ${currentFiles}).json"; else echo null; fi`;
  const request = { script, limitMs: TIMEOUT_MS };
  const output = await onServer(machine, signal, servers.run(machine, request, signal));
  if (output.trim() === 'null') return null;
  const fileSet = parseJson(fileSetSchema, output);
  if (fileSet === null) throw new CliError(`${machine}: this version of skep cannot read the files that are installed`);
  return fileSet;
}

/** A publication resolves once a majority of the managers has stored the files, and the swarm names them as current. */
export const managerDestination = (access: ServerAccess, machine: string): FileDestination => ({
  name: machine,
  read: () => readFileSet(access, machine),
  async publish(request) {
    const { servers, signal } = access;
    // Exit code 1 comes with a result that explains it.
    const script = `result=$(${WRAPPER} installed publish) || [ -n "$result" ] && printf '%s\\n' "$result"`;
    const input = Readable.from([JSON.stringify(request)]);
    const call = servers.run(machine, { script, limitMs: TIMEOUT_MS, input }, signal);
    return JSON.parse(await onServer(machine, signal, call)) as PublishResult;
  },
});
