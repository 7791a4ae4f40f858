import { z } from 'zod';
import type { Clock } from '../../base/clock.ts';
import { parseJson } from '../../base/parse-json.ts';
import { compareVersions } from '../../base/versions.ts';
import { FAILOVER, findCopies, type ManagerCopy, type Managers } from '../../install/managers/find-copies.ts';
import { readFileSet } from '../../install/managers/manager-files.ts';
import { SKEP, withName } from '../../model/commands.ts';
import type { FileSet } from '../../model/installed/file-set.ts';
import { isStatusFile } from '../../model/status/is-status-file.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { InitDeps } from './connect.ts';
import { refusal } from './facts.ts';

export interface InstalledController {
  readonly fileSet: FileSet;
  /** Null if no copy is running. */
  readonly version: string | null;
  readonly status: ClusterStatus | null;
}

/** Null unless an installation has come as far as sending the files. There is no leader during an election or a restart. */
export async function readController(
  managers: Managers,
  context: { readonly clock: Clock },
): Promise<InstalledController | null> {
  const { copies, failures, leader, best } = await findCopies(managers, context);
  if (!leader && failures.length > 0) throw refusal(failures.map((failure) => withName(failure, managers.cluster)));
  for (const { machine } of copies) {
    const fileSet = await readFileSet(managers, machine);
    if (fileSet?.pushed)
      return { fileSet, version: best?.report?.version ?? null, status: statusOf(leader, managers.cluster) };
  }
  return null;
}

/** Waits, for at most one failover, while the managers still name the lost server as their leader. True if it waited. */
export async function waitForFailover(managers: Managers, lost: string, context: InitDeps): Promise<boolean> {
  const deadline = context.clock.monotonic() + FAILOVER.timeoutMs;
  for (let polls = 0; context.clock.monotonic() < deadline; polls++) {
    const { leader, best } = await findCopies(managers, context);
    if (leader || best?.report?.leader !== lost) return polls > 0;
    if (polls === 0) context.printStderr(`${lost} was the leader. Waiting for another manager to take over.`);
    await context.clock.sleep(FAILOVER.pollMs, managers.signal);
  }
  return true;
}

/** Null without a leader, and until a new leader has written its own status. */
export function statusOf(leader: ManagerCopy | null, cluster: string): ClusterStatus | null {
  const file = leader?.hasCurrentStatus ? parseJson(z.unknown(), leader.files[`${cluster}.json`] ?? '') : null;
  return isStatusFile(file) ? file.status : null;
}

/** An earlier controller holds the replacement of a dead manager, and drains a worker to promote it. */
const MIN_VERSION = '0.12.0';

/** Why the controller cannot replace a lost server or promote a worker in place. Null if it can. */
export function reasonTooOld(
  cluster: string,
  version: string | null,
  remedy = `To upgrade it, run ${SKEP.install(cluster)}`,
): string | null {
  if (version === null) return `the controller is not running. For details, run ${SKEP.status(cluster)}`;
  return compareVersions(version, MIN_VERSION) < 0
    ? `the controller is skep ${version}, and this needs ${MIN_VERSION}. ${remedy}`
    : null;
}
