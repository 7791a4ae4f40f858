import { hasFailed } from '../model/cloudformation/stack-details.ts';
import type { Tone } from './paint.ts';

/** The symbol and the tone of a CloudFormation stack's or resource's status. */
export function cloudFormationSignOf(status: string): { readonly sign: string; readonly tone: Tone } {
  if (status.endsWith('_FAILED') || status === 'ROLLBACK_COMPLETE') return { sign: '✗', tone: 'bad' };
  if (hasFailed(status)) return { sign: '!', tone: 'warn' };
  if (/^(CREATE|UPDATE|IMPORT)_COMPLETE$/.test(status)) return { sign: '✓', tone: 'good' };
  const isBusy = status.endsWith('_IN_PROGRESS') && status !== 'REVIEW_IN_PROGRESS';
  return isBusy ? { sign: '◐', tone: 'busy' } : { sign: '·', tone: 'dim' };
}
