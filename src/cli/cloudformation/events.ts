import { CliError } from '../../base/exit.ts';
import type { ApiStackEvent, RegionClient } from '../../local-aws/client/region.ts';
import { firstFailureIn } from '../../model/cloudformation/first-failure.ts';
import { ON_CONTROLLER_HOST } from '../../model/commands.ts';
import { printable } from '../../report/printable.ts';
import { timeOfDay } from '../../report/time.ts';
import { nameList } from '../../report/words.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';

/** The region is local, so frequent polling is cheap. */
const POLL_MS = 250;

/** After this long without an event, print a debugging hint. */
const HINT_AFTER_MS = 30_000;
const BOOT_LOG_HINT = `To view an instance's boot log, using an ID from docker ps: ${ON_CONTROLLER_HOST.tailBootLog()}`;

/** The outcome of the last stack operation. */
export interface OperationOutcome {
  /** The stack status, such as `CREATE_COMPLETE`. */
  readonly status: string;
  /** The first failure, which causes the later ones. Null if nothing failed. */
  readonly cause: string | null;
  /** Resources that still exist but no longer belong to the stack. */
  readonly retained: readonly string[];
}

/** All events of a stack, latest first. */
export async function* eventsOf(StackName: string, { call }: RegionClient): AsyncGenerator<ApiStackEvent> {
  let page = await call('DescribeStackEvents', { StackName });
  for (;;) {
    yield* page.StackEvents;
    if (!page.NextToken) return;
    page = await call('DescribeStackEvents', { StackName, NextToken: page.NextToken });
  }
}

/**
 * Prints a stack's events until no operation is in progress.
 *
 * @param start starts the operation. Omit it if one is already in progress
 */
export async function followStack(
  stackId: string,
  region: RegionClient,
  context: CliContext,
  start: () => Promise<unknown> = async () => {},
): Promise<OperationOutcome> {
  const last = await lastSettledEventId(stackId, region);
  await start();
  const { clock } = context;
  const allEvents: ApiStackEvent[] = [];
  let lastEventAt = clock.monotonic();
  for await (const newEvents of pollEvents(stackId, last, region, context)) {
    for (const line of summarize(newEvents)) printStderr(context, line);
    allEvents.push(...newEvents);
    const finalEvent = newEvents.find(isSettled);
    if (finalEvent) return outcomeOf(finalEvent, allEvents);
    if (newEvents.length > 0) lastEventAt = clock.monotonic();
    if (clock.monotonic() - lastEventAt < HINT_AFTER_MS) continue;
    const inProgress = allEvents.filter(
      (event, i) => isInProgress(event) && !isStackLevelEvent(event) && !isSuperseded(event, allEvents.slice(i + 1)),
    );
    const names = nameList(inProgress.map(({ LogicalResourceId }) => LogicalResourceId));
    printStderr(context, printable(`Still in progress: ${names}. ${BOOT_LOG_HINT}`));
    lastEventAt = Number.POSITIVE_INFINITY;
  }
  throw new CliError(region.isInProcess ? INTERRUPTED_MESSAGE : DETACHED_MESSAGE);
}

/** Yields the new events of each poll, oldest first, until the command is interrupted. */
async function* pollEvents(
  stackId: string,
  after: string | null,
  region: RegionClient,
  { clock, signal }: CliContext,
): AsyncGenerator<readonly ApiStackEvent[]> {
  for (let last = after; ;) {
    const newEvents: ApiStackEvent[] = [];
    for await (const event of eventsOf(stackId, region)) {
      if (event.EventId === last) break;
      newEvents.unshift(event);
    }
    last = newEvents.at(-1)?.EventId ?? last;
    yield newEvents;
    if (signal.aborted) return;
    await clock.sleep(POLL_MS, signal).catch(() => {}); // if interrupted, poll once more
  }
}

/** @param events those of one operation, or of a continued rollback, oldest first */
function outcomeOf({ StackId, ResourceStatus }: ApiStackEvent, events: readonly ApiStackEvent[]): OperationOutcome {
  const scope = events[0]?.ResourceStatus.endsWith('ROLLBACK_IN_PROGRESS') ? 'rollback' : 'operation';
  const { event } = firstFailureIn(events.toReversed(), StackId, scope);
  const cause = event && `${event.LogicalResourceId}: ${event.ResourceStatusReason}`;
  return { status: ResourceStatus, cause, retained: retainedIn(events) };
}

const retainedIn = (events: readonly ApiStackEvent[]): readonly string[] =>
  events
    .filter(({ ResourceStatus }) => ResourceStatus === 'DELETE_SKIPPED')
    .map(({ LogicalResourceId, PhysicalResourceId }) => `${LogicalResourceId} (${PhysicalResourceId})`);

const DETACHED_MESSAGE = 'Stopped watching. The operation continues in another skep process that serves these stacks.';
const INTERRUPTED_MESSAGE =
  'Interrupted. Resources created so far remain, and the next skep cloudformation command resumes the operation.';

async function lastSettledEventId(stackId: string, region: RegionClient): Promise<string | null> {
  for await (const event of eventsOf(stackId, region)) if (isSettled(event)) return event.EventId;
  return null;
}

/** @param names all affected resources, if the line covers several */
export function eventLine(event: ApiStackEvent, names = event.LogicalResourceId): string {
  const { Timestamp, ResourceStatus, ResourceStatusReason: reason = '' } = event;
  return `${timeOfDay(Date.parse(Timestamp))} ${printable(`${names}  ${ResourceStatus}${reason && `  ${reason}`}`)}`;
}

/**
 * Prints one line for the resources that reached the same status in one poll. An operation that started and finished
 * within the poll is printed once.
 */
function summarize(events: readonly ApiStackEvent[]): readonly string[] {
  const groups = new Map<string, ApiStackEvent[]>();
  for (const [i, event] of events.entries()) {
    if (isSuperseded(event, events.slice(i + 1))) continue;
    const key = isStackLevelEvent(event) || event.ResourceStatusReason ? event.EventId : event.ResourceStatus;
    groups.set(key, [...(groups.get(key) ?? []), event]);
  }
  return [...groups.values()].flatMap((group) => {
    const names = nameList(group.map(({ LogicalResourceId }) => LogicalResourceId));
    return group.slice(0, 1).map((event) => eventLine(event, names));
  });
}

const isStackLevelEvent = ({ PhysicalResourceId, StackId }: ApiStackEvent): boolean => PhysicalResourceId === StackId;

const isInProgress = ({ ResourceStatus }: ApiStackEvent): boolean => ResourceStatus.endsWith('_IN_PROGRESS');

/** Whether the event leaves the stack with no operation in progress. */
const isSettled = (event: ApiStackEvent): boolean =>
  isStackLevelEvent(event) && (!isInProgress(event) || event.ResourceStatus === 'REVIEW_IN_PROGRESS');

const isSuperseded = (event: ApiStackEvent, later: readonly ApiStackEvent[]): boolean =>
  isInProgress(event) &&
  !isStackLevelEvent(event) &&
  later.some(({ LogicalResourceId }) => LogicalResourceId === event.LogicalResourceId);
