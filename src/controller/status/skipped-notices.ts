import { remediedBy } from '../../model/diagnosis.ts';
import { CHECK_NAMES, type SkippedCheck } from '../../model/hosts/skipped-check.ts';
import { formatList } from '../../model/network/detect-faults.ts';
import type { Observed } from '../../model/observed.ts';
import type { Notice } from '../../model/status/status.ts';

/** Why a check was skipped, and how to enable it. */
const REASONS: Readonly<Record<SkippedCheck['reason'], (detail?: string) => readonly [string, string]>> = {
  'not-root': () => [
    'the ssh user is not root',
    'log in as root, or let this user run sudo without a password (NOPASSWD) and restart the controller',
  ],
  'missing-tool': (tools) => [`no working ${tools} was found`, `install ${tools} on each server that lacks it`],
  unsupported: () => ['skep supports only apt and dnf', "check for updates with the distribution's own tools"],
  busy: () => ['the server is too busy to tell', 'reduce its CPU, memory or disk load'],
  'no-result': (error) => [
    error ?? 'the check timed out or returned no result',
    "if this persists, check the server's load and its Docker log",
  ],
};

/** Reports checks that could not run. Servers that skipped the same checks for the same reason share one notice. */
export function skippedNotices({ infrastructure, record }: Observed): readonly Notice[] {
  if (!infrastructure.ok) return [];
  const { machines, network } = infrastructure.value;
  const groups = new Map<string, { readonly servers: string[]; readonly checks: string; readonly by: SkippedCheck }>();
  for (const { id, skippedChecks = [] } of machines) {
    const skipped = [...(network?.skipped?.[id] ?? []), ...skippedChecks];
    for (const skippedCheck of skipped) {
      const sameReason = skipped.filter(
        ({ reason, detail }) => reason === skippedCheck.reason && detail === skippedCheck.detail,
      );
      if (sameReason[0] !== skippedCheck) continue;
      const checks = sameReason.map(({ check }) => CHECK_NAMES[check]).join(', ');
      const key = JSON.stringify([checks, skippedCheck.reason, skippedCheck.detail]);
      groups.set(key, { servers: [...(groups.get(key)?.servers ?? []), id], checks, by: skippedCheck });
    }
  }
  const rollout = record.ok ? record.value?.rollout : null;
  const isUngated = rollout && !rollout.ports && !network?.ports;
  return [...groups.values()].map(({ servers, checks, by }) => {
    const effect =
      isUngated && checks.includes(CHECK_NAMES.ports) ? '; the current rollout does not check published ports' : '';
    const [explanation, remediation] = REASONS[by.reason](by.detail);
    return {
      kind: 'CheckSkipped',
      what: `not checked on ${formatList(servers.sort())} (${explanation}): ${checks}${effect}`,
      ...remediedBy(remediation),
    };
  });
}
