import type { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import type { Clock } from '../../base/clock.ts';

/** The header `Date` has a resolution of one second, and a response takes time to arrive. */
const MIN_SKEW_MS = 3_000;

/** The clock of AWS, by which a controller's instance stamps its heartbeats. An operator's computer may be minutes off. */
export interface ServerClock {
  /** Learns the time from every response to this client. */
  follow(client: { readonly middlewareStack: object }): void;
  /** How far this computer's clock is ahead, in ms. Zero until a response has arrived. */
  leadMs(): number;
}

export function createServerClock(clock: Clock): ServerClock {
  let leadMs = 0;
  return {
    follow({ middlewareStack }) {
      (middlewareStack as DynamoDBClient['middlewareStack']).add(
        (next) => async (args) => {
          const result = await next(args);
          const { headers } = result.response as { readonly headers?: Readonly<Record<string, string>> };
          const lead = clock.now() - Date.parse(headers?.date ?? '');
          if (!Number.isNaN(lead)) leadMs = Math.abs(lead) < MIN_SKEW_MS ? 0 : lead;
          return result;
        },
        { step: 'deserialize', priority: 'low' },
      );
    },
    leadMs: () => leadMs,
  };
}
