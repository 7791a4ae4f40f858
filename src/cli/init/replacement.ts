import { relative } from 'node:path';
import { CliError } from '../../base/exit.ts';
import { findCopies } from '../../install/managers/find-copies.ts';
import { describeDuration } from '../../model/cluster-spec/duration.ts';
import { SKEP } from '../../model/commands.ts';
import { isPublic } from '../../model/hosts/public-address.ts';
import { MANAGERS } from '../../model/ids.ts';
import type { Paths } from '../../model/paths.ts';
import { routesOf } from '../../model/sites/route.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { PlacedServer, Replacement } from '../../operations/init/facts.ts';
import { statusOf } from '../../operations/init/installed-controller.ts';
import { evaluateReplacement } from '../../operations/init/replacement-progress.ts';
import type { InitRun } from '../../operations/init/steps.ts';
import { describeNodeLosses } from '../../report/node-loss.ts';
import { printable } from '../../report/printable.ts';
import { span, timeOfDay } from '../../report/time.ts';
import { sentSpecHashOf } from '../../spec-files/delivery/parts/last-merge.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { waitForControllers } from '../install/install.ts';
import type { OpenServers } from '../install/open-servers.ts';
import { createProgressFilter } from '../wait/progress-filter.ts';

/** What `skep init --replace` prints and waits for. */

/** Each poll runs a script on every manager. */
const POLL_MS = 2_000;

/** The lost server's data and labels, for the plan. */
export function describeReplacement({ facts, context }: InitRun): readonly string[] {
  const { replacement, located, name: cluster } = facts;
  if (!replacement?.pending) return [];
  const { name, status, pending } = replacement;
  const spec = located?.document.spec?.spec;
  const poolName = pending.entry.pool ?? pending.labels[LABEL.pool];
  const pool = poolName === MANAGERS ? spec?.managers : spec?.workers.find((each) => each.name === poolName);
  const manual = Object.entries(pending.labels)
    .filter(([key]) => !key.startsWith('skep.') && !Object.hasOwn(pool?.nodeLabels ?? {}, key))
    .map(([key, value]) => `${key}=${value}`);
  return [
    ...(status
      ? describeData(cluster, name, status, context.clock.now())
      : [`No controller leads at the moment, so skep cannot list the data on ${name}.`]),
    'This command restores no data, and discards none.',
    ...(manual.length > 0
      ? [`These labels were set by hand on ${name}, and are not copied: ${manual.join(', ')}`]
      : []),
  ];
}

/** An empty start supersedes a volume too, and so does a restore whose backup lacks it. */
function volumesOn(lost: string, { volumes = [] }: ClusterStatus) {
  const own = volumes.filter(({ node, contents }) => node === lost && contents !== 'empty');
  const superseded = own.filter(
    ({ name, state }) => state === 'Superseded' && volumes.some((copy) => copy.name === name && copy.lastBackupAt),
  );
  return { superseded, unrestored: own.filter((volume) => !superseded.includes(volume)) };
}

function describeData(cluster: string, lost: string, status: ClusterStatus, now: number): readonly string[] {
  const { superseded, unrestored: volumes } = volumesOn(lost, status);
  const elsewhere =
    superseded.length > 0
      ? [
          `These volumes of ${lost} are now in use on other servers: ${superseded.map(({ name }) => name).join(', ')}. If one was not restored there, it holds the final removal of ${lost}.`,
        ]
      : [];
  if (volumes.length === 0) return elsewhere.length > 0 ? elsewhere : [`skep knows of no data on ${lost}.`];
  const restorable = (status.backups ?? []).filter(({ snapshot, restoreTo = lost }) => snapshot && restoreTo !== lost);
  // A waiting service reports the node of its backup, which it may have left since.
  const isWaiting = restorable.some(
    ({ service, state }) => state === 'AwaitingRestore' && volumes.some(({ users }) => users.includes(service)),
  );
  const restore = isWaiting
    ? SKEP.restore(cluster)
    : restorable.some(({ node }) => node === lost) && SKEP.restoreLostNode(cluster, lost);
  return [
    ...elsewhere,
    `This data on ${lost} has not been restored:`,
    ...volumes.map(({ name, users, lastBackupAt }) => {
      const backup = lastBackupAt ? `the last backup is ${span(Date.parse(lastBackupAt), now)} old` : 'no backup';
      return `  ${name}${users.length > 0 ? ` of ${users.join(', ')}` : ''}: ${backup}`;
    }),
    'A service that is pinned to its data waits for it. Any other service may start with an empty volume.',
    ...(restore ? [`A surviving server can take the data now. For a shorter outage, first run: ${restore}`] : []),
  ];
}

/** Printed just above the question. */
export function powerOffWarning({ facts: { replacement } }: InitRun): string | null {
  if (!replacement?.pending) return null;
  const { name, pending } = replacement;
  return printable(
    pending.newKey === null
      ? `A server that does not respond may still be running and accepting writes. Before you confirm, power ${name} off at its provider, and remove its DNS records.`
      : `The new server has the address of ${name}. Unless it is the same machine, power the old one off at its provider before you confirm, and remove the DNS records that still lead to it.`,
  );
}

/** Waits for the new node and its controller, and returns the summary. */
export async function finishReplacement(
  opened: OpenServers,
  { name: lost, unreachable }: Replacement,
  successor: PlacedServer,
  timeoutMs: number,
  paths: Paths,
  context: CliContext,
): Promise<readonly string[]> {
  const { cluster, spec, located } = opened;
  const reachable = { ...opened, machines: opened.machines.filter(({ name }) => !unreachable.includes(name)) };
  const status = await waitForNode(reachable, lost, successor, timeoutMs, paths, context);
  const isManager = opened.machines.some(({ name, pool }) => name === successor.name && pool === MANAGERS);
  if (isManager) {
    printStderr(context, 'Waiting until every manager runs the controller');
    await waitForControllers(reachable, timeoutMs, context);
  }
  const hosts = [...new Set(routesOf(spec).map(({ host }) => host))];
  const address = successor.addresses.find(isPublic) ?? 'its public address';
  const role = isManager ? 'a manager, and runs the controller' : 'a worker';
  const holds = status.holds.filter(({ isWished }) => !isWished);
  const awaiting = (status.backups ?? [])
    .flatMap(({ service, state }) => (state === 'AwaitingRestore' ? service : []))
    .sort();
  return [
    lost === successor.name ? `✓ ${lost} is ${role}.` : `✓ ${successor.name} has replaced ${lost}. It is ${role}.`,
    ...holds.flatMap(({ reason, what, why, release }) => [
      `Held (${reason}): ${what}, because ${why}.`,
      `  To continue: ${release}`,
    ]),
    ...(awaiting.length > 0 ? [`Waiting for a restore: ${awaiting.join(', ')}. Run: ${SKEP.restore(cluster)}`] : []),
    ...describeNodeLosses(status.nodeLoss, context.clock.now()),
    `Update ${hosts.length > 0 ? `the DNS records of ${hosts.join(', ')}` : 'your DNS records'}: add ${successor.name} (${address}), and remove the lost server.`,
    `Colleagues and pipelines need their SSH keys on ${successor.name}, and the new spec: commit ${relative(context.cwd, located.file.path)}.`,
  ];
}

async function waitForNode(
  opened: OpenServers,
  lost: string,
  successor: PlacedServer,
  timeoutMs: number,
  paths: Paths,
  context: CliContext,
): Promise<ClusterStatus> {
  const { clock, signal } = context;
  const { cluster, spec } = opened;
  const target = { lost, successor, specHash: await sentSpecHashOf(spec, paths) };
  const deadline = clock.monotonic() + timeoutMs;
  const shouldPrint = createProgressFilter();
  for (;;) {
    const status = statusOf((await findCopies(opened, context)).leader, cluster);
    const result = evaluateReplacement(status, target);
    if (result.kind === 'done') return status as ClusterStatus;
    const reason = printable(result.reason);
    if (result.kind === 'waiting' && clock.monotonic() < deadline) {
      if (shouldPrint(reason, clock.monotonic()))
        printStderr(context, `${timeOfDay(clock.now())} ${cluster}  ${reason}`);
      await clock.sleep(POLL_MS, signal).catch(() => {}); // reported below
      if (!signal.aborted) continue;
    }
    const after = result.kind === 'failed' || signal.aborted ? '' : ` after ${describeDuration(timeoutMs)}`;
    throw new CliError(
      `The replacement is not complete${after}: ${reason}\nFor details: ${SKEP.explain(cluster)}\nTo continue, run the same command again.`,
    );
  }
}
