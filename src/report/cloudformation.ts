import { hasFailed } from '../model/cloudformation/stack-details.ts';
import type { ClusterStatus } from '../model/status/status.ts';
import { type Branch, branch } from './branch.ts';
import type { Tone } from './paint.ts';
import { nameList } from './words.ts';

/** The symbol and the tone of a CloudFormation stack's or resource's status. */
export function cloudFormationSignOf(status: string): { readonly sign: string; readonly tone: Tone } {
  if (status.endsWith('_FAILED') || status === 'ROLLBACK_COMPLETE') return { sign: '✗', tone: 'bad' };
  if (hasFailed(status)) return { sign: '!', tone: 'warn' };
  if (/^(CREATE|UPDATE|IMPORT)_COMPLETE$/.test(status)) return { sign: '✓', tone: 'good' };
  const isBusy = status.endsWith('_IN_PROGRESS') && status !== 'REVIEW_IN_PROGRESS';
  return isBusy ? { sign: '◐', tone: 'busy' } : { sign: '·', tone: 'dim' };
}

export type CloudFormationStackStatus = NonNullable<ClusterStatus['infrastructure']['stacks']>[number];

/** For a place that already names the stack. */
export const differencesOfStack = ({ name, differences }: CloudFormationStackStatus): readonly string[] =>
  differences.map((difference) => difference.replace(`${name}: `, ''));

/** A cluster's CloudFormation stacks, as `skep status` and the web UI list them. */
export function cloudFormationRowsOf({ infrastructure, drift, holds }: ClusterStatus) {
  return (infrastructure?.stacks ?? []).map((stack) => {
    const drifted = drift.filter((entry) => entry.stack === stack.name).map(({ what }) => `${what} has drifted`);
    const deleted = holds.some(({ group }) => group === stack.name) ? ['its Auto Scaling group was deleted'] : [];
    const notes = [...deleted, ...differencesOfStack(stack), ...new Set(drifted)];
    const own = cloudFormationSignOf(stack.status);
    // A stack keeps this status after the spec is reverted.
    const isHistory = stack.status === 'UPDATE_ROLLBACK_COMPLETE' && notes.length === 0;
    const style: typeof own =
      isHistory || infrastructure.state === 'unknown'
        ? { sign: '·', tone: 'dim' }
        : own.tone === 'good' && notes.length > 0
          ? { sign: '!', tone: 'warn' }
          : own;
    return { ...stack, ...style, note: notes.length > 0 ? nameList(notes, 4) : '' };
  });
}

export function cloudFormationBranches(status: ClusterStatus): Branch[] {
  const rows = cloudFormationRowsOf(status).map(({ sign, tone, name, status, note }) =>
    branch(sign, name, status, tone, note ? [branch('', note)] : []),
  );
  if (rows.length === 0) return [];
  return [
    branch('', 'CloudFormation', status.infrastructure.state === 'unknown' ? 'last known state' : '', 'plain', rows),
  ];
}
