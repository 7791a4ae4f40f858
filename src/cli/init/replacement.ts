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
import {
  dataHoldOf,
  evaluateReplacement,
  pendingRestoresOf,
  strandedOn,
  volumesOn,
} from '../../operations/init/replacement-progress.ts';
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

function describeData(cluster: string, lost: string, status: ClusterStatus, now: number): readonly string[] {
  const { superseded, unrestored: volumes } = volumesOn(lost, status);
  const elsewhere =
    superseded.length > 0
      ? [
          `These volumes of ${lost} are now in use on other servers: ${superseded.map(({ name }) => name).join(', ')}. If one was not restored there, it holds the final removal of ${lost}.`,
        ]
      : [];
  if (volumes.length === 0) return elsewhere.length > 0 ? elsewhere : [`skep knows of no data on ${lost}.`];
  const restore = pendingRestoresOf(cluster, lost, status).find(({ hasDestination }) => hasDestination)?.command;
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
  if (!replacement?.pending && !replacement?.rebuild) return null;
  const { name, pending, rebuild, destination } = replacement;
  const hasSameAddress = pending ? pending.newKey !== null : (rebuild?.lost?.ssh ?? destination) === destination;
  // An only server's records have no other server to fall back on, and a repeated run may need them to check that it is off.
  const andRemove = (records: string): string => (rebuild ? '' : `, and remove ${records}`);
  return printable(
    !hasSameAddress
      ? `A server that does not respond may still be running and accepting writes. Before you confirm, power ${name} off at its provider${andRemove('its DNS records')}.`
      : `The new server has the address of ${name}. Unless it is the same machine, power the old one off at its provider before you confirm${andRemove('the DNS records that still lead to it')}.`,
  );
}

interface Target {
  readonly replacement: Replacement;
  readonly successor: PlacedServer;
  readonly timeoutMs: number;
}

/** Empty if no service lacks its data. Ends with the command that restores it, if there is one. */
function describeOutage(cluster: string, lost: string, status: ClusterStatus, isFinished: boolean): readonly string[] {
  const restores = pendingRestoresOf(cluster, lost, status);
  const stranded = strandedOn(lost, status);
  const others = [...new Set(stranded)].filter((name) => restores.every(({ services }) => !services.includes(name)));
  return [
    ...(others.length > 0
      ? [
          `✗ These services lack their data, which is on ${lost} and has no known backup: ${others.sort().join(', ')}. For your choices, run:`,
          `  ${SKEP.status(cluster)}`,
        ]
      : []),
    ...restores.flatMap(({ services, command, hasDestination }) => {
      const early = hasDestination ? 'Run now, in another terminal' : 'Once the new server has joined, run';
      return [
        `✗ Services are down, or run without their data. Waiting for a restore: ${services.join(', ')}. ${isFinished ? 'Run' : early}:`,
        `  ${command}`,
      ];
    }),
  ];
}

/** Waits for the new node and its controller. `outage` is what still keeps services down. */
export async function finishReplacement(opened: OpenServers, target: Target, paths: Paths, context: CliContext) {
  const { successor, timeoutMs } = target;
  const { name: lost, unreachable } = target.replacement;
  const { cluster, spec, located } = opened;
  const reachable = { ...opened, machines: opened.machines.filter(({ name }) => !unreachable.includes(name)) };
  let status = await waitForNode(reachable, target, paths, context);
  const isManager = opened.machines.some(({ name, pool }) => name === successor.name && pool === MANAGERS);
  if (isManager) {
    printStderr(context, 'Waiting until every manager runs the controller');
    await waitForControllers(reachable, timeoutMs, context);
    // The operator may have restored the data meanwhile.
    status = statusOf((await findCopies(reachable, context)).leader, cluster) ?? status;
  }
  const hosts = [...new Set(routesOf(spec).map(({ host }) => host))];
  const address = successor.addresses.find(isPublic) ?? 'its public address';
  const role = isManager ? 'a manager, and runs the controller' : 'a worker';
  const holds = status.holds.filter(({ isWished }) => !isWished);
  const summary = [
    lost === successor.name ? `✓ ${lost} is ${role}.` : `✓ ${successor.name} has replaced ${lost}. It is ${role}.`,
    ...holds.flatMap((hold) => [
      `Held (${hold.reason}): ${hold.what}, because ${hold.why}.`,
      // Most ways to end that hold discard the data.
      hold === dataHoldOf(status, lost)
        ? `  For the details: ${SKEP.status(cluster)}`
        : `  To continue: ${hold.release}`,
    ]),
    ...describeNodeLosses(status.nodeLoss, context.clock.now()),
    `Update ${hosts.length > 0 ? `the DNS records of ${hosts.join(', ')}` : 'your DNS records'}: add ${successor.name} (${address}), and remove the lost server.`,
    `Colleagues and pipelines need their SSH keys on ${successor.name}, and the new spec: commit ${relative(context.cwd, located.file.path)}.`,
  ];
  return { summary, outage: describeOutage(cluster, lost, status, true) };
}

/** Returns the first status in which the new node takes tasks. Says first which services are down meanwhile. */
export async function waitForNode(
  opened: OpenServers,
  { replacement: { name: lost, rebuild }, successor, timeoutMs }: Target,
  paths: Paths,
  context: CliContext,
): Promise<ClusterStatus> {
  const { clock, signal } = context;
  const { cluster, spec } = opened;
  const target = { lost, successor, specHash: await sentSpecHashOf(spec, paths) };
  const deadline = clock.monotonic() + timeoutMs;
  const shouldPrint = createProgressFilter();
  let outage: readonly string[] | null = null;
  for (;;) {
    const status = statusOf((await findCopies(opened, context)).leader, cluster);
    const result = evaluateReplacement(status, target);
    if (result.kind === 'done') return status as ClusterStatus;
    if (status && !rebuild) {
      const isFirst = outage === null;
      outage = describeOutage(cluster, lost, status, false).map(printable);
      if (isFirst && outage.length > 0) printStderr(context, outage);
    }
    const reason = printable(result.reason);
    if (result.kind === 'waiting' && clock.monotonic() < deadline) {
      if (shouldPrint(reason, clock.monotonic()))
        printStderr(context, `${timeOfDay(clock.now())} ${cluster}  ${reason}`);
      await clock.sleep(POLL_MS, signal).catch(() => {}); // reported below
      if (!signal.aborted) continue;
    }
    const after = result.kind === 'failed' || signal.aborted ? '' : ` after ${describeDuration(timeoutMs)}`;
    throw new CliError(
      [
        `The replacement is not complete${after}: ${reason}`,
        `For details: ${SKEP.explain(cluster)}`,
        'To continue, run the same command again.',
        ...(outage ?? []),
      ].join('\n'),
    );
  }
}
