import { Readable } from 'node:stream';
import { badInput, CliError } from '../base/exit.ts';
import { parseJson } from '../base/parse-json.ts';
import { SKEP } from '../model/commands.ts';
import {
  type FileSet,
  fileSetSchema,
  MAX_FILE_SET_BYTES,
  type PublishRequest,
  type PublishResult,
} from '../model/installed/file-set.ts';
import { installedLayout } from '../model/installed/layout.ts';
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

/** Resolves once a majority of the managers has stored the files, and the swarm names them as the current ones. */
export async function publishLayer(access: ServerAccess, machine: string, request: PublishRequest): Promise<void> {
  const { cluster, servers, signal } = access;
  const json = JSON.stringify(request);
  if (json.length > MAX_FILE_SET_BYTES)
    throw badInput(`The cluster's files are too large: the limit is ${(MAX_FILE_SET_BYTES * 0.75) / 2 ** 20} MB.`);
  // Exit code 1 comes with a result that explains it.
  const script = `result=$(${WRAPPER} installed publish) || [ -n "$result" ] && printf '%s\\n' "$result"`;
  const call = servers.run(machine, { script, limitMs: TIMEOUT_MS, input: Readable.from([json]) }, signal);
  const result = JSON.parse(await onServer(machine, signal, call)) as PublishResult;
  if (result.kind === 'failed') throw new CliError(`The files were not published: ${result.reason}`);
  if (result.kind !== 'conflict') return;
  const author = result.current?.by ?? 'someone else';
  const stored = (await readFileSet(access, machine))?.[request.layer];
  throw new CliError(
    stored?.digest === result.current?.digest
      ? `A push by ${author} arrived first. Nothing was sent: try again.`
      : `${machine} lacks the files that ${author} pushed last. Nothing was sent. If the managers that stored those files are lost, replace them with yours: ${SKEP.push(cluster, { force: true })}`,
  );
}
