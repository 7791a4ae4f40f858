import { oneLine } from '../../../docker/problems.ts';
import type { DataResult } from '../../../model/data/data-work.ts';

/** Translates the errors that restic prints about its repository into messages that name the cause and the remedy. */

/** restic retries a failed request for 15 minutes, and prints this before the cause each time. */
const RETRY = /^\w+\(.*\) returned error, retrying after (\S+): (?:\w+: )?/;
/** The delay between retries reaches 10 seconds after about 20 seconds of failures. Shorter outages are not reported. */
const LONG_DELAY = /^(\d+m\d|\d{2,}(\.\d+)?s)/;
/** The delay reaches 30 seconds after 30 to 130 seconds of failures. */
const VERY_LONG_DELAY = /^(\d+m\d|[3-5]\d(\.\d+)?s)/;
const HTTP_STATUS = /unexpected HTTP response \((\d+)\): (\d+ [^\n]*)/;
const UPLOAD = /^Save\(|unable to save/;
/** A server with a full disk reports that, or an internal error. */
const FULL = /unexpected HTTP response \(50[07]\)|internal error|no space left on device/i;
const NETWORK_ERROR = /dial (tcp|unix)[^\n]*|(tls|x509): [^\n]*|http: server gave HTTP response to HTTPS client/;
/** Printed by `watch_repository` in repository.sh, with the minutes for which the repository has not responded. */
const UNREACHABLE = /^skep-unreachable: (\d+)/;
/** Only one operation runs at a time, and a dump holds database locks, so an operation cannot wait indefinitely. */
const MAX_UNREACHABLE_MINUTES = 10;

const CHECK_ADDRESS = 'Check spec.backups.to, and that the node can reach that address';
const FREE_SPACE = 'Free up space there, or enlarge it';

/** Null: the line reports that the repository is reachable again. */
export function explainError(line: string): string | null {
  const minutes = UNREACHABLE.exec(line)?.[1];
  if (minutes !== undefined) return minutes === '0' ? null : `the repository does not respond. ${CHECK_ADDRESS}`;
  if (line.includes('wrong password or no key found'))
    return 'wrong password: RESTIC_PASSWORD does not open the repository. Correct it in the file that spec.backups.env names';
  if (line.includes('repository is already locked'))
    return 'the repository is locked by another restic process. A lock expires 30 minutes after its process has stopped';
  const network = NETWORK_ERROR.exec(line)?.[0];
  if (network) return `cannot connect to the repository (${network}). ${CHECK_ADDRESS}`;
  const [, code, status] = HTTP_STATUS.exec(line) ?? [];
  const isUpload = UPLOAD.test(line);
  if (code === '507') return `the repository's disk is full (HTTP ${status}). ${FREE_SPACE}`;
  if (isUpload && (code === '500' || (code === undefined && /internal error/i.test(line))))
    return `the repository rejected an upload (${status ? `HTTP ${status}` : 'Internal Error'}). Check whether its disk is full`;
  if (code === '401' || code === '403')
    return `the repository denied access (HTTP ${status}). Check the credentials in the file that spec.backups.env names`;
  if (code !== undefined) return `the repository returned HTTP ${status}`;
  if (line.includes('no space left on device'))
    return isUpload
      ? `the repository's disk is full. ${FREE_SPACE}`
      : `the node's disk is full. Free up space on the node (${line.replace(/^Fatal: /, '')})`;
  return line.replace(RETRY, '').replace(/^Fatal: /, '');
}

/** The error that a running operation keeps retrying, given its last line of output. */
export function persistentErrorIn(line: string): string | null {
  if (!UNREACHABLE.test(line) && !LONG_DELAY.test(RETRY.exec(line)?.[1] ?? '')) return null;
  const error = explainError(line);
  return error === null ? null : oneLine(error);
}

/** Whether a line reports an upload that failed as it does when the repository's disk is full. */
export const isRejectedUpload = (line: string): boolean => UPLOAD.test(line) && FULL.test(line);

/** The result of a running operation that must be abandoned, given its last line of output. */
export function resultOfAbandoning(line: string): DataResult | null {
  if (Number(UNREACHABLE.exec(line)?.[1] ?? 0) >= MAX_UNREACHABLE_MINUTES)
    return { problem: `the repository has not responded for ${MAX_UNREACHABLE_MINUTES} minutes`, isCut: true };
  // A disk does not empty itself within restic's 15 minutes, and all other operations wait meanwhile.
  if (!isRejectedUpload(line) || !VERY_LONG_DELAY.test(RETRY.exec(line)?.[1] ?? '')) return null;
  return { problem: oneLine(explainError(line) ?? line), isRepositoryFull: true };
}
