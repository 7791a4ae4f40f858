import type { Clock } from '../../base/clock.ts';
import { CliError } from '../../base/exit.ts';
import { isNewerMinor } from '../../base/versions.ts';
import { ON_SERVER } from '../../model/commands.ts';
import { type Copies, findCopies, type Managers } from './find-copies.ts';
import { type SkepRelease, versionOfRelease } from './release-source.ts';
import { failuresOf, runOnServer } from './server-scripts.ts';
import type { ServerFacts } from './survey.ts';

interface UpgradeContext {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  onProgress(line: string): void;
}

/** A manager and the release that it is to run, which is already unpacked there. */
export interface UpgradeTarget {
  readonly server: ServerFacts;
  readonly release: Pick<SkepRelease, 'id' | 'version'>;
}

export const needsUpgrade = ({ server: { copy }, release }: UpgradeTarget): boolean =>
  copy?.current != null && (copy.current !== release.id || copy.isUnverified);

/** Longer than a failover after a crash: one lease time plus a Raft election. */
const LEADER_TIMEOUT_MS = 90_000;
/** A reconciliation may include a slow step, such as a deployment. */
const RECONCILE_TIMEOUT_MS = 240_000;
/** The longest that upgrade.sh takes without `--min-ready`: the lock, two restarts, the start and the check. */
const SCRIPT_TIMEOUT_MS = 12 * 60_000;
const POLL_MS = 1_000;
/** The old leader can win the lease again if the standbys are slow. */
const MAX_HANDOVERS = 3;

/**
 * Upgrades one manager at a time, the leader last. The last manager keeps the old release until the new one has also
 * worked as the leader. After any failure, the managers that this run has switched return to their previous release,
 * unless the cluster record is already written for a newer one.
 */
export async function upgrade(
  managers: Managers,
  targets: readonly UpgradeTarget[],
  minReadyMs: number,
  context: UpgradeContext,
): Promise<void> {
  const leader = (await findCopies(managers, context)).leader?.machine;
  const isLeader = ({ server }: UpgradeTarget): number => Number(server.name === leader);
  const pending = targets.filter(needsUpgrade).sort((a, b) => isLeader(a) - isLeader(b));
  const MIN_READY = String(Math.ceil(minReadyMs / 1_000));
  const switched: UpgradeTarget[] = [];
  let writer = '';
  async function readWriter(): Promise<string> {
    for (const { report } of (await findCopies(managers, context)).copies)
      if (report?.writer && isNewerMinor(report.writer, writer)) writer = report.writer;
    return writer;
  }
  try {
    for (const target of pending) {
      const { server, release } = target;
      if (target === pending.at(-1) && targets.length > 1)
        await verifyNewLeader(managers, server.name, minReadyMs, context);
      context.onProgress(`Upgrading ${server.name} to ${release.version}`);
      const variables = { RELEASE: release.id, MIN_READY, WRITER: await readWriter() };
      switched.push(target);
      await runOnServer(managers, server.name, 'upgrade', variables, { limitMs: SCRIPT_TIMEOUT_MS + minReadyMs });
    }
    // A sole manager has no standby that could lead first.
    if (targets.length === 1) await observeLeader(managers, await waitForLeader(managers, context), 0, context);
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    throw new CliError(
      [
        `The upgrade failed. ${error.message}`,
        ...(await rollBack(managers, switched, await readWriter())),
        `For details, run on that server: ${ON_SERVER.showControllerLog()}`,
      ].join('\n'),
    );
  }
}

/** Makes an upgraded copy the leader, and observes that it remains so. */
async function verifyNewLeader(managers: Managers, old: string, minReadyMs: number, context: UpgradeContext) {
  let leader = await waitForLeader(managers, context);
  for (let handovers = 0; leader.machine === old; handovers++) {
    if (handovers === MAX_HANDOVERS) throw new CliError(`${old}: no upgraded manager takes over as the leader`);
    context.onProgress(`Handing the lease over from ${old}`);
    await runOnServer(managers, old, 'hand-over');
    leader = await waitForLeader(managers, context);
  }
  await observeLeader(managers, leader, minReadyMs, context);
}

/** Resolves once the leader has kept its term for `minReadyMs`, and has completed a reconciliation in that term. */
async function observeLeader(
  managers: Managers,
  leader: NonNullable<Copies['leader']>,
  minReadyMs: number,
  context: UpgradeContext,
): Promise<void> {
  const { clock, signal } = context;
  context.onProgress(`Observing ${leader.machine} as the leader`);
  const startedAt = clock.monotonic();
  let { uptimeMs } = leader.report;
  for (;;) {
    await clock.sleep(POLL_MS, signal);
    const { report, machine, hasCurrentStatus } = (await findCopies(managers, context)).leader ?? {};
    if (!report || machine !== leader.machine || report.term !== leader.report.term || report.uptimeMs < uptimeMs)
      throw new CliError(`${leader.machine}: the new release did not remain the leader`);
    ({ uptimeMs } = report);
    const elapsedMs = clock.monotonic() - startedAt;
    if (hasCurrentStatus && elapsedMs >= minReadyMs) return;
    if (!hasCurrentStatus && elapsedMs >= RECONCILE_TIMEOUT_MS)
      throw new CliError(`${leader.machine}: the new release leads, but has not completed a reconciliation`);
  }
}

async function waitForLeader(managers: Managers, context: UpgradeContext) {
  const { clock, signal } = context;
  const deadline = clock.monotonic() + LEADER_TIMEOUT_MS;
  for (;;) {
    const { leader } = await findCopies(managers, context);
    if (leader) return leader;
    if (clock.monotonic() >= deadline) throw new CliError('No manager became the leader with the new release');
    await clock.sleep(POLL_MS, signal);
  }
}

/** Returns one line per manager, with the release that it runs afterwards. */
async function rollBack(
  managers: Managers,
  targets: readonly UpgradeTarget[],
  WRITER: string,
): Promise<readonly string[]> {
  const lines: string[] = [];
  const failures = await failuresOf(targets, async ({ server: { name }, release }) => {
    const current = (await runOnServer(managers, name, 'roll-back', { RELEASE: release.id, WRITER })).value('current');
    lines.push(
      current === release.id
        ? `  ${name} stays on skep ${release.version}, because it has no previous release that can manage the cluster`
        : `  ${name} was rolled back to skep ${versionOfRelease(current)}`,
    );
  });
  return [...lines.sort(), ...failures.map((failure) => `  The rollback could not be verified on ${failure}`)];
}
