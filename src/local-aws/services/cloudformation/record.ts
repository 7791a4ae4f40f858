import type { StackContext } from '../../template/resource-type.ts';
import type { Stack, StackResource } from '../../template/stack.ts';
import { stackStatus } from '../../template/status.ts';
import type { Revision } from './revision.ts';

/** The persisted state of a stack. Times are Unix milliseconds. */
export interface EmulatedStackRecord {
  /** The stack's ARN. */
  readonly id: string;
  readonly name: string;
  /** The ARN of the parent stack. */
  readonly parent: string | null;
  readonly wanted: Revision;
  /** The last revision that was applied successfully. */
  readonly reached: Revision | null;
  /** Null if the stack so far only has change sets that would create it. */
  readonly stack: Stack | null;
  /** The number of operations requested so far. */
  readonly turn: number;
  /** The `ClientRequestToken` of the last request, or empty. */
  readonly token: string;
  readonly isProtected: boolean;
  /** Whether the stack is deleted if its creation fails. */
  readonly isDeletedOnFailure: boolean;
  /** The creation timeout. */
  readonly limitMs: number | null;
  readonly createdAt: number;
  readonly changedAt: number | null;
  readonly deletedAt: number | null;
  /** The resources that have left the stack without being deleted. Another stack may import them. */
  readonly retained?: readonly StackResource[];
}

export const newRecord = (
  id: string,
  revision: Revision,
  createdAt: number,
  parent: string | null = null,
): EmulatedStackRecord => ({
  id,
  name: id.split('/')[1] ?? '',
  parent,
  wanted: revision,
  reached: null,
  stack: null,
  turn: 0,
  token: '',
  isProtected: false,
  isDeletedOnFailure: false,
  limitMs: null,
  createdAt,
  changedAt: null,
  deletedAt: null,
});

/** Records a newly requested operation. */
export const withRequest = (
  record: EmulatedStackRecord,
  spec: Pick<EmulatedStackRecord, 'stack' | 'wanted' | 'token'>,
  now: number,
): EmulatedStackRecord => ({
  ...record,
  ...spec,
  turn: record.turn + 1,
  changedAt: record.stack ? now : null,
});

/** Records the progress of the stack's operation. */
export function withStack(record: EmulatedStackRecord, stack: Stack): EmulatedStackRecord {
  const { phase, kind, trouble, troubleBack, staysOnFailure } = stack.operation;
  const { wanted, reached } = record;
  if (phase !== 'over' || kind === 'delete') return { ...record, stack };
  if (trouble === null) return { ...record, stack, reached: wanted };
  const isRolledBack = troubleBack === null && !staysOnFailure;
  return { ...record, stack, wanted: isRolledBack && reached ? reached : wanted };
}

/** The CloudFormation stack status. */
export function statusOf({ stack, deletedAt }: EmulatedStackRecord): string {
  if (stack) return stackStatus(stack);
  return deletedAt === null ? 'REVIEW_IN_PROGRESS' : 'DELETE_COMPLETE';
}

/** The ARN of the root stack, which is the stack's own ARN if it is not nested. */
export function rootOf({ id, parent }: EmulatedStackRecord, records: readonly EmulatedStackRecord[]): string {
  const parentRecord = records.find((record) => record.id === parent);
  return parentRecord ? rootOf(parentRecord, records) : id;
}

export function contextOf({ id, name }: Pick<EmulatedStackRecord, 'id' | 'name'>): StackContext {
  const [, , , region = '', account = ''] = id.split(':');
  return { stack: name, stackId: id, region, account };
}
