import { EVENTS, type EventCode } from '../base/events.ts';
import type { LoggedEvent } from './dependencies.ts';
import { Frame } from './parts.tsx';
import { Time, Timed } from './time.tsx';

export interface HistoryQuery {
  /** Null for the whole fleet. */
  readonly cluster: string | null;
  /** Also includes every step, hold and failed observation. */
  readonly all: boolean;
  /** Only events before this ID. Null for the latest. */
  readonly before: number | null;
}

interface HistoryProps {
  readonly query: HistoryQuery;
  /** Newest first. Null if unreadable. */
  readonly events: readonly LoggedEvent[] | null;
  /** True if there are older events. */
  readonly isMore: boolean;
  readonly byToken: boolean;
}

/**
 * Events whose details need no prefix: `“Room for the sale” by bob`, `as declared after 4s`, `moved db from w1 to w2`,
 * `pause by ada`.
 */
const SELF_EXPLANATORY_EVENTS: readonly EventCode[] = ['SKP205', 'SKP207', 'SKP211', 'SKP212', 'SKP221', 'SKP306'];

/** An event's text for the history list. */
export const historyTextOf = ({ code, text }: LoggedEvent): string =>
  SELF_EXPLANATORY_EVENTS.reduce(
    (result, eventCode) => (eventCode === code ? result.replace(`${EVENTS[eventCode].text}: `, '') : result),
    text,
  );

/** Who requested what, which commit changed what, and how long it took. Includes deleted clusters. */
export const HistoryPage = ({ query, events, isMore, byToken }: HistoryProps) => {
  const { cluster, all, before } = query;
  const last = events?.at(-1);
  return (
    <Frame
      title={cluster === null ? 'History' : `History of ${cluster}`}
      depth={0}
      live
      here={historyPath(query)}
      byToken={byToken}
    >
      <nav class="path">
        <a href="./">All clusters</a>
        {cluster !== null && (
          <a href={historyPath({ ...query, cluster: null, before: null })}>History of all clusters</a>
        )}
      </nav>
      <h1>{cluster === null ? 'History' : `History of ${cluster}`}</h1>
      <p>
        <a href={historyPath({ ...query, all: !all, before: null })}>
          {all ? 'Show only requests and changes' : 'Show all steps'}
        </a>
        {before !== null && (
          <>
            {' · '}
            <a href={historyPath({ ...query, before: null })}>Latest</a>
          </>
        )}
      </p>
      {events === null && <p class="banner warn">The history cannot be read now.</p>}
      {events?.length === 0 && (
        <p class="empty">No events{cluster !== null && ` for ${cluster}`} in the last 30 days.</p>
      )}
      {events !== null && events.length > 0 && (
        <section>
          <ul class="events">
            {events.map((event) => (
              <li class={event.level}>
                <Time at={event.at} />
                <div>
                  {event.cluster !== null && cluster === null && (
                    <a href={historyPath({ ...query, cluster: event.cluster, before: null })}>{event.cluster}</a>
                  )}{' '}
                  <span>
                    <Timed text={historyTextOf(event)} />
                  </span>
                </div>
              </li>
            ))}
          </ul>
        </section>
      )}
      {isMore && last && (
        <p>
          <a class="button" href={historyPath({ ...query, before: last.id })}>
            Older
          </a>
        </p>
      )}
    </Frame>
  );
};

/** Relative to the home page. */
export function historyPath({ cluster, all, before }: HistoryQuery): string {
  const parameters = [
    ...(cluster === null ? [] : [`cluster=${encodeURIComponent(cluster)}`]),
    ...(all ? ['all'] : []),
    ...(before === null ? [] : [`before=${before}`]),
  ];
  return `history${parameters.length > 0 ? `?${parameters.join('&')}` : ''}`;
}
