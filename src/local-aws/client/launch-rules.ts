import { isImageTag } from '../template/image-tags.ts';
import { typeOf } from '../template/types.ts';
import type { ApiStack } from './region.ts';

/** Statuses of a failed stack that CloudFormation cannot update. */
const MUST_DELETE_FIRST = ['CREATE_FAILED', 'DELETE_FAILED', 'ROLLBACK_COMPLETE', 'ROLLBACK_FAILED'];

/** What has to happen next for a stack to match a template. CloudFormation allows one operation at a time. */
export function nextOperationOf(stack: ApiStack | null): 'create' | 'update' | 'wait' | 'continue-rollback' | 'delete' {
  const status = stack?.StackStatus;
  if (status === undefined || status === 'REVIEW_IN_PROGRESS' || status === 'DELETE_COMPLETE') return 'create';
  if (status === 'UPDATE_ROLLBACK_FAILED') return 'continue-rollback';
  if (status.endsWith('_IN_PROGRESS')) return 'wait';
  return MUST_DELETE_FIRST.includes(status) ? 'delete' : 'update';
}

export const unsupportedTypesIn = (types: readonly string[]): readonly string[] =>
  types.filter((type) => typeOf(type) === null);

/** A template that also mentions apt is taken to choose between the two. */
export function needsOtherImage(template: string, tags: readonly { readonly Key: string }[]): boolean {
  // In a quoted script, a command follows an escaped line break.
  const text = template.replaceAll(/\\[nt]/g, ' ');
  return /\b(yum|dnf)\b/.test(text) && !/\bapt\b/.test(text) && !tags.some(isImageTag);
}
