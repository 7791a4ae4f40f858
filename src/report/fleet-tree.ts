import { SKEP } from '../model/commands.ts';
import { withoutDismissedAdvice } from '../model/problems/collect.ts';
import { isSimulated } from '../model/provider-traits.ts';
import { pendingDeletionMessage } from '../model/status/pending-deletion.ts';
import type { StatusFile } from '../model/status/status.ts';
import { type Branch, branch } from './branch.ts';
import { clusterBranch, clusterLine, SIMULATED } from './cluster-branch.ts';
import { earlierTermBranches, gitBranches } from './controller-branch.ts';
import { headlineOf } from './headline.ts';
import { printableDeep } from './printable.ts';
import { type Fleet, isAlive } from './status-files.ts';
import { ago } from './time.ts';
import { bySeverity, nameList, plural } from './words.ts';

/** From this many ready clusters on, they are collapsed into one line. */
const COLLAPSE_THRESHOLD = 6;

export interface TreeOptions {
  /** ms since the epoch */
  readonly now: number;
  /** Show all clusters in full, including healthy ones. */
  readonly all: boolean;
  /** The controller runs in this process, so the check for a running controller is skipped. */
  readonly isInProcess?: boolean;
  /** Errors in a spec hide where the controller runs, so a missing heartbeat does not mean that it has stopped. */
  readonly isControllerUnknown?: boolean;
}

/**
 * The tree of all clusters: pending deletions, problems with the specs directory, then the other clusters by severity.
 * Escapes all text.
 */
export function fleetTree(raw: Fleet, options: TreeOptions): readonly Branch[] {
  const { now, all, isInProcess = false, isControllerUnknown = false } = options;
  const fleet = printableDeep(raw);
  const clusters = [...fleet.clusters].sort((a, b) => bySeverity(toneOf(a), toneOf(b)));
  const expanded = clusters.filter(
    (file) => all || clusters.length === 1 || toneOf(file) !== 'good' || withoutDismissedAdvice(file.status).notices,
  );
  const collapsed = clusters.filter((file) => !expanded.includes(file));
  const isPendingDeletion = (file: StatusFile): boolean => pendingDeletionMessage(file) !== null;
  const toBranches = (files: readonly StatusFile[]) => files.map((file) => clusterBranch(file, now, all));
  const controllerBranches = isControllerUnknown ? unknownControllerBranches : controllerProblemBranches;
  return [
    ...(isInProcess ? [] : controllerBranches(fleet, now)),
    ...earlierTermBranches(fleet, now),
    ...gitBranches(fleet, now),
    ...toBranches(expanded.filter(isPendingDeletion)),
    ...directoryProblemBranches(fleet, new Set(expanded.flatMap(({ status }) => status.complaints))),
    ...toBranches(expanded.filter((file) => !isPendingDeletion(file))),
    ...collapsedBranches(collapsed),
  ];
}

export const toneOf = (file: StatusFile) => {
  const { tone } = headlineOf(file.status);
  return tone === 'good' && needsAttention(file) ? 'warn' : tone;
};

/** Whether a cluster has something that the operator should see, even when it is Ready. */
function needsAttention({ status }: StatusFile): boolean {
  return [status.complaints, status.holds, status.strangers].some((list) => list.length > 0);
}

function collapsedBranches(files: readonly StatusFile[]): Branch[] {
  return [false, true].flatMap((simulated) => {
    const group = files.filter((file) => isSimulated(file.status.provider) === simulated);
    if (group.length < COLLAPSE_THRESHOLD) return group.map(clusterLine);
    const names = nameList(
      group.map((file) => file.metadata.name),
      20,
    );
    return [branch('✓', `${plural(group.length, 'cluster')} ready${simulated ? ` ${SIMULATED}` : ''}:`, names, 'good')];
  });
}

export function controllerProblemBranches(
  { controller, clusters }: Pick<Fleet, 'controller'> & { readonly clusters: readonly unknown[] },
  now: number,
): Branch[] {
  if (isAlive(controller, now)) return [];
  const lastSeen = controller === null ? 'never seen here' : `last seen ${ago(Date.parse(controller.beatAt), now)}`;
  const hint = clusters.length > 0 ? 'showing the last known state' : `start one: ${SKEP.run()}`;
  return [branch('!', 'no controller is running', `${lastSeen}; ${hint}`, 'warn')];
}

function unknownControllerBranches({ controller, clusters }: Fleet, now: number): Branch[] {
  if (isAlive(controller, now)) return [];
  const times = clusters.flatMap(({ status }) => {
    const observedAt = (status.observation as { readonly now?: unknown } | null | undefined)?.now;
    return typeof observedAt === 'number' ? observedAt : [];
  });
  const age = times.length > 0 ? `, written ${ago(Math.min(...times), now)}` : '';
  const hint = clusters.length > 0 ? `showing the last known state${age}` : '';
  return [branch('?', 'the controller was not contacted', hint, 'warn')];
}

/** @param alreadyShown validation errors that are already shown with their clusters */
export function directoryProblemBranches(
  { source, unreadable }: Pick<Fleet, 'source' | 'unreadable'>,
  alreadyShown: ReadonlySet<string> = new Set(),
): Branch[] {
  const branches: Branch[] = [];
  if (source?.vanished) branches.push(branch('✗', `the specs directory is missing: ${source.directory}`, '', 'bad'));
  for (const error of source?.complaints.filter((message) => !alreadyShown.has(message)) ?? [])
    branches.push(branch('✗', error, '', 'bad'));
  for (const { name, places } of source?.conflicts ?? []) {
    branches.push(
      branch('✗', `two cluster specs are called ${name}: ${places.join(', ')}`, 'neither is applied', 'bad'),
    );
  }
  for (const { name, why, release } of source?.heldDeletions ?? []) {
    branches.push(
      branch('!', `deletion of ${name} is held`, why, 'warn', [branch('', 'to resolve:', release, 'good')]),
    );
  }
  for (const reason of unreadable) branches.push(branch('?', reason, '', 'warn'));
  return branches;
}
