interface StackEvent {
  readonly PhysicalResourceId?: string | undefined;
  readonly ResourceStatus?: string | undefined;
}

/** `rollback` covers only the last attempt to roll the operation back. */
export type FailureScope = 'operation' | 'rollback';

interface FailureSearch<Event> {
  /** Null if nothing failed. */
  readonly event: Event | null;
  /** False if older events could change the result. */
  readonly isFinal: boolean;
}

const START_STATUSES: ReadonlySet<string> = new Set([
  'CREATE_IN_PROGRESS',
  'UPDATE_IN_PROGRESS',
  'DELETE_IN_PROGRESS',
  'REVIEW_IN_PROGRESS',
  'IMPORT_IN_PROGRESS',
]);

/**
 * Finds the first failure of a stack's last operation. Later failures result from cancellation or rollback. While a
 * deletion is being retried, finds the previous attempt's failure until a new one occurs.
 *
 * @param events newest first
 */
export function firstFailureIn<Event extends StackEvent>(
  events: readonly Event[],
  stackId: string,
  scope: FailureScope = 'operation',
): FailureSearch<Event> {
  let first: Event | null = null;
  let isDeletionStarted = false;
  for (const event of events) {
    const { ResourceStatus: status = '' } = event;
    if (isDeletionStarted && first === null && status !== 'DELETE_FAILED') return { event: null, isFinal: true };
    if (status.endsWith('_FAILED')) first = event;
    if (event.PhysicalResourceId !== stackId) continue;
    const startsRollback = status.endsWith('ROLLBACK_IN_PROGRESS');
    // A missing export or an invalid output fails no resource. Only the start of the rollback has the reason then.
    if (startsRollback && scope === 'operation') first = event;
    else if (startsRollback || START_STATUSES.has(status)) {
      if (first || status !== 'DELETE_IN_PROGRESS') return { event: first, isFinal: true };
      isDeletionStarted = true;
    }
  }
  return { event: first, isFinal: false };
}

/** The events of a stack's last operation, including its rollback. Both lists are newest first. */
export function lastOperationIn<Event extends StackEvent>(events: readonly Event[], stackId: string): readonly Event[] {
  const start = events.findIndex(
    ({ PhysicalResourceId, ResourceStatus = '' }) =>
      PhysicalResourceId === stackId && START_STATUSES.has(ResourceStatus),
  );
  return start === -1 ? events : events.slice(0, start + 1);
}
