import { isNewerMinor } from '../base/versions.ts';
import { VERSION_PROBATION_MS } from '../model/installed/writer-version.ts';
import { formatUtcTime, fromIsoTime } from '../model/iso-time.ts';
import { SCOPED_REQUESTS_VERSION } from '../model/status/scoped-requests.ts';
import { readController, readStatus } from './status-files.ts';

/**
 * The version of a controller that may manage the cluster, if it is older than `minor`, such as `0.9`. Null if none is,
 * or none has reported yet. An older controller rejects a whole spec that has a field which it does not know.
 */
export async function controllerOlderThan(minor: string, cluster: string, statusDir: string): Promise<string | null> {
  const [heartbeat, file] = await Promise.all([readController(statusDir), readStatus(statusDir, cluster)]);
  // On the managers, an older copy can take over for as long as the record is written for it.
  const versions = [heartbeat?.version, file?.status.controller?.writer];
  return versions.find((version) => version !== undefined && isNewerMinor(minor, version)) ?? null;
}

/**
 * Says why the cluster does not accept what `minor` added, and what to do, in whole sentences. Null if it does. After an
 * upgrade on the managers, the remedy is to wait.
 */
export async function explainOlderController(
  minor: string,
  cluster: string,
  statusDir: string,
): Promise<string | null> {
  const older = await controllerOlderThan(minor, cluster, statusDir);
  if (older === null) return null;
  const leader = await readController(statusDir);
  if (leader === null || isNewerMinor(minor, leader.version)) return `${olderControllerHint(cluster, older)}.`;
  const earliest = fromIsoTime(leader.startedAt) + VERSION_PROBATION_MS;
  const time = earliest > fromIsoTime(leader.beatAt) ? `, at ${formatUtcTime(earliest)} at the earliest` : '';
  return `The controller of ${cluster} is upgraded to skep ${leader.version}, but stays compatible with ${older} until every manager has run the new version for ${VERSION_PROBATION_MS / 60_000} minutes, so that the upgrade can be rolled back. Try again then${time}.`;
}

/** Why an option of `skep retry` or `skep rollback` is refused. */
export async function describeOlderController(cluster: string, option: string, statusDir: string): Promise<string> {
  const remedy =
    (await explainOlderController(SCOPED_REQUESTS_VERSION, cluster, statusDir)) ??
    ((await readController(statusDir))
      ? `The controller is upgraded, but has not yet updated the status of ${cluster}. Try again in a moment.`
      : 'Upgrade the controller.');
  return `${option} needs skep ${SCOPED_REQUESTS_VERSION} on every controller of ${cluster}, because an older one would ignore the option. ${remedy} Nothing was done.`;
}

export const olderControllerHint = (cluster: string, version: string): string =>
  `The controller of ${cluster} runs skep ${version}, which lacks the commands and options of later versions. To upgrade it, see docs/guides/upgrading.md`;
