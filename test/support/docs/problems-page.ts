import { type AlertPolicy, CATALOG_SECTIONS, type CatalogRow } from '../../../src/model/problems/catalog.ts';

const NOTIFIED: Record<AlertPolicy, string> = {
  immediate: 'notified at once',
  urgent: 'notified within 30 s',
  delayed: 'notified',
  never: 'not notified',
};

const DETAILS: Record<keyof typeof CATALOG_SECTIONS, string> = {
  'Stacks, services, backups and jobs':
    'See [stacks](../guides/stacks.md#states), [services](../guides/services.md#service-status) and [backups](../guides/backups.md#states). In notifications, every problem of a stack has the reason `StacksNotReady`, and `BackupOverdue` has `BackupOld`.',
  'Cluster and nodes': 'See [phases](status.md#phases) and [failure modes](../failure-modes.md).',
  Holds: 'See [holds](../holds.md). A hold that an operator requested is never notified.',
  'Network faults': 'See [network checks](../guides/networks.md#faults).',
  'Host conditions': 'See [host conditions](../guides/host-conditions.md). Each is a notice of the kind `HostSick`.',
  Notices: 'See [notices](status.md#notices).',
};

/** The linked page explains each reason of these sections. */
const EXPLAINED_ELSEWHERE = ['Holds', 'Network faults', 'Host conditions'];

const HEADINGS: Record<CatalogRow['severity'], string> = {
  error: 'Errors',
  warning: 'Warnings',
  progress: 'Progress',
  advice: 'Advice',
};

/** One block for each combination of severity and alert policy, the most urgent first. */
function groupsOf(rows: Readonly<Record<string, CatalogRow>>, omitsMeanings: boolean): readonly string[] {
  return Object.entries(HEADINGS).flatMap(([severity, heading]) =>
    Object.entries(NOTIFIED).flatMap(([alert, notified]) => {
      const group = Object.entries(rows).filter(([, row]) => row.severity === severity && row.alert === alert);
      if (group.length === 0) return [];
      const label = `**${heading}, ${notified}:**`;
      if (omitsMeanings) return `${label} ${group.map(([reason]) => `\`${reason}\``).join(', ')}`;
      return `${label}\n\n${group.map(([reason, { title }]) => `- \`${reason}\`: ${title}`).join('\n')}`;
    }),
  );
}

/** docs/reference/problems.md */
export function problemsPage(): string {
  const sections = Object.entries(CATALOG_SECTIONS).map(([section, rows]) => {
    const details = DETAILS[section as keyof typeof DETAILS];
    return [`## ${section}`, details, ...groupsOf(rows, EXPLAINED_ELSEWHERE.includes(section))].join('\n\n');
  });
  return `# Problems

Written by \`npm run docs\`; do not edit.

This page lists every reason that skep reports, with its severity and whether it is [notified](notifications.md). Unless a time is given, that happens after the alert delay.

| Severity | Meaning |
|---|---|
| error | Something is down, or data is at risk. Every error is notified |
| warning | Something is wrong, or is about to be |
| progress | A change that ends without an operator |
| advice | A recommendation: nothing is wrong yet |

${sections.join('\n\n')}
`;
}
