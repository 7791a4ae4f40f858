import { type AlertPolicy, CATALOG_SECTIONS, type CatalogRow } from '../../../src/model/problems/catalog.ts';

const NOTIFIED: Record<AlertPolicy, string> = {
  immediate: 'At once',
  urgent: 'Within 30 s',
  delayed: 'Yes',
  never: 'No',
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

/** docs/reference/problems.md */
export function problemsPage(): string {
  const sections = Object.entries(CATALOG_SECTIONS).map(([section, rows]) => {
    const lines = Object.entries<CatalogRow>(rows).map(
      ([reason, { severity, alert, title }]) => `| \`${reason}\` | ${severity} | ${NOTIFIED[alert]} | ${title} |`,
    );
    const details = DETAILS[section as keyof typeof DETAILS];
    return `## ${section}\n\n${details}\n\n| Reason | Severity | Notified | Meaning |\n|---|---|---|---|\n${lines.join('\n')}`;
  });
  return `# Problems

Written by \`npm run docs\`; do not edit.

This page lists every reason that skep reports, with its severity and whether it is [notified](notifications.md). Yes means after the alert delay.

| Severity | Meaning |
|---|---|
| error | Something is down, or data is at risk. Every error is notified |
| warning | Something is wrong, or is about to be |
| progress | A change that ends without an operator |
| advice | A recommendation: nothing is wrong yet |

${sections.join('\n\n')}
`;
}
