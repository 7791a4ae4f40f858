import { groupedBy } from '../base/grouped-by.ts';
import { formatByteSize } from '../model/bytes.ts';
import { SKEP } from '../model/commands.ts';
import { formatUtcTime } from '../model/iso-time.ts';
import type { Observed } from '../model/observed.ts';
import type { ClusterStatus, StatusFile } from '../model/status/status.ts';
import { LABEL } from '../model/swarm/labels.ts';
import { readSwarmView } from '../model/swarm/read-swarm-view.ts';
import { type Branch, branch } from './branch.ts';
import { type ShownSite, shownSitesOf, siteBranches } from './sites.ts';
import { ABOUT_FILES, stackBranch } from './stack-branch.ts';
import { narrowToStack } from './stack-parts.ts';
import { type ShownStack, shownStacksOf } from './stacks.ts';
import { stepBranches } from './step-branches.ts';
import { nameList, plural, styleOfBackup, styleOfJob } from './words.ts';

/** Formats a past time. */
type FormatTime = (timestamp: number) => string;

/**
 * The stacks, sites, jobs and backups in the status tree. Among several stacks, a healthy one gets one line for all of its
 * parts that need no attention, unless `isFull` is set. All text must already be escaped.
 */
export function workloadBranches({ metadata, status }: StatusFile, formatTime: FormatTime, isFull: boolean): Branch[] {
  const stacks = shownStacksOf(status);
  const sites = shownSitesOf(status);
  const shared = sharedNoticesOf(stacks);
  const summarized = new Set<unknown>();
  const stackBranches = stacks.map((stack): Branch => {
    const notices = (stack.notices ?? []).filter((text) => !shared.has(text));
    if (isFull || stacks.length === 1 || stack.tone !== 'good')
      return stackBranch({ ...stack, notices }, metadata.name);
    const parts = calmPartsOf(stack, status, sites);
    for (const part of Object.values(parts).flat()) summarized.add(part);
    const entry = stackBranch(
      { ...stack, notices: notices.filter((text) => !parts.warnings.includes(text)) },
      metadata.name,
    );
    const summary = summarize(parts, formatTime);
    return summary === '' ? entry : { ...entry, children: [branch('', summary, '', 'dim'), ...entry.children] };
  });
  const remaining = <T>(parts: readonly T[] = []): T[] => parts.filter((part) => !summarized.has(part));
  return [
    ...stackBranches,
    ...retainedStackBranches(status),
    ...(summarized.size > 0 ? [branch('·', 'details of healthy stacks:', SKEP.fullStatus(metadata.name), 'dim')] : []),
    ...[...shared].map(([text, names]) => branch('·', `stacks ${nameList(names)}:`, text)),
    ...siteBranches(remaining(sites)),
    ...jobBranches(remaining(status.jobs), formatTime),
    ...backupBranches(remaining(status.backups), formatTime),
  ];
}

/** The stacks that skep has deployed, and that keep running without an entry, as under `deletionPolicy: Retain`. */
function retainedStackBranches({ services = [], stacks = [], observation }: ClusterStatus): Branch[] {
  const unlisted = services.filter(({ stack }) => stack !== undefined && !stacks.some(({ name }) => name === stack));
  const { swarm } = (observation ?? {}) as Partial<Observed>;
  if (unlisted.length === 0 || !swarm?.ok || !swarm.value) return [];
  const deployed = readSwarmView(swarm.value).services.filter(({ labels }) => LABEL.deployed in labels);
  const retained = unlisted.filter(({ name }) => deployed.some((service) => service.name === name));
  return [...groupedBy(retained, ({ stack }) => stack)].map(([stack, own]) =>
    branch('·', `stack ${stack}`, `is no longer in the spec, but still has ${plural(own.length, 'service')}`),
  );
}

/** Each notice that several stacks have, with their names. Equal positions in different projects' files are unrelated. */
function sharedNoticesOf(stacks: readonly ShownStack[]): ReadonlyMap<string, readonly string[]> {
  const all = stacks.flatMap(({ name, notices }) => [...new Set(notices)].map((text) => ({ name, text })));
  const shared = [...groupedBy(all, ({ text }) => text)].filter(
    ([text, group]) => group.length > 1 && !ABOUT_FILES.test(text),
  );
  return new Map(shared.map(([text, group]) => [text, group.map(({ name }) => name)]));
}

function calmPartsOf({ name, notices = [] }: ShownStack, status: ClusterStatus, sites: readonly ShownSite[]) {
  const { jobs = [], backups = [] } = narrowToStack(status, name);
  return {
    sites: sites.filter(({ stack, tone }) => stack === name && tone === 'good'),
    jobs: jobs.filter(({ state }) => !['warn', 'bad'].includes(styleOfJob(state).tone)),
    backups: backups.filter(
      ({ state, lastGoodAt, restoreTestFailed }) =>
        state === 'Good' && lastGoodAt !== null && restoreTestFailed === undefined,
    ),
    warnings: notices.filter((text) => ABOUT_FILES.test(text)),
  };
}

/** `shop.example.com +1; 2 backups 5m ago; 1 job`. The time is that of the service with the oldest backup. */
function summarize({ sites, jobs, backups, warnings }: ReturnType<typeof calmPartsOf>, formatTime: FormatTime): string {
  const [host, ...otherHosts] = new Set(sites.map(({ url }) => url.split('/')[2] ?? url));
  const oldest = Math.min(...backups.map(({ lastGoodAt }) => Date.parse(lastGoodAt ?? '')));
  return [
    otherHosts.length > 0 ? `${host} +${otherHosts.length}` : host,
    backups.length > 0 && `${plural(backups.length, 'backup')} ${formatTime(oldest)}`,
    jobs.length > 0 && plural(jobs.length, 'job'),
    warnings.length > 0 && plural(warnings.length, 'warning'),
  ]
    .filter(Boolean)
    .join('; ');
}

const jobBranches = (jobs: NonNullable<ClusterStatus['jobs']>, formatTime: FormatTime): Branch[] =>
  jobs.map(({ service, schedule, state, because, last, nextAt }) => {
    const { sign, tone } = styleOfJob(state);
    const parts = [
      last ? `last run finished ${formatTime(Date.parse(last.endedAt))}` : '',
      because,
      nextAt === null ? '' : `next ${formatUtcTime(Date.parse(nextAt))}`,
    ];
    return branch(
      sign,
      `job ${service}  ${state}`,
      [schedule, ...parts].filter((part) => part !== '').join('; '),
      tone,
    );
  });

const SINGULAR = { rows: 'row', files: 'file' } as const;

/** Backup problems and services without backups are shown as notices instead. */
const backupBranches = (backups: NonNullable<ClusterStatus['backups']>, formatTime: FormatTime): Branch[] =>
  backups.flatMap(
    ({ service, state, because, cause = because, nextSteps, lastGoodAt, bytes, restore, restoreTestFailed }) => {
      if (state === 'None') return [];
      const { sign, tone } = styleOfBackup(state === 'Good' && restoreTestFailed !== undefined ? 'Unproved' : state);
      const last = lastGoodAt === null ? [] : [`${formatTime(Date.parse(lastGoodAt))}, ${formatByteSize(bytes ?? 0)}`];
      const reason = state === 'Old' || state === 'Shrank' || state === 'Unproved' ? '' : cause;
      const counted =
        restore && `${restore.count.toLocaleString('en')} ${restore.count === 1 ? SINGULAR[restore.of] : restore.of}`;
      const restoreTest = restore ? [`restore test passed ${formatTime(Date.parse(restore.at))}, ${counted}`] : [];
      return branch(
        sign,
        `backup ${service}`,
        [...last, ...restoreTest, reason].filter((part) => part !== '').join('; '),
        tone,
        stepBranches('to resolve:', nextSteps),
      );
    },
  );
