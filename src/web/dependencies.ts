import type { HttpBindings } from '@hono/node-server';
import type { Clock } from '../base/clock.ts';
import type { EventSink, Level } from '../base/events.ts';
import type { PendingIntent } from '../controller/store/inbox.ts';
import type { FleetName } from '../model/fleet-name.ts';
import type { ProviderKind } from '../model/ids.ts';
import type { Paths } from '../model/paths.ts';
import type { Infrastructure } from '../providers/infrastructure.ts';
import type { Services } from '../providers/services.ts';
import type { WebUser } from './access.ts';
import type { Metrics } from './metrics.ts';

/** What the web UI and the API need from the controller process. */
export interface WebDependencies {
  readonly paths: Paths;
  readonly fleet?: FleetName;
  /** skep's version, e.g. `0.4.0`. */
  readonly version: string;
  /** The environment in which git reads the history of the specs directory. */
  readonly gitEnv?: Readonly<Record<string, string | undefined>>;
  readonly clock: Clock;
  readonly sink: EventSink;
  readonly metrics: Pick<Metrics, 'read'>;
  /** Queues an intent for the leader. */
  queueIntent(pending: PendingIntent): Promise<void>;
  /** Whether the intent is still queued. */
  isWaiting(id: string): Promise<boolean>;
  /** Live access to the services of a provider's clusters. If omitted, service pages show only the status. */
  services?(provider: ProviderKind): Promise<Services>;
  /** Reads a CloudFormation stack of a cluster on AWS. If omitted, its page shows only the status. */
  readonly describeStack?: Infrastructure['describeStack'];
  /** The latest events, oldest first. */
  events(query: EventsQuery): Promise<readonly LoggedEvent[]>;
}

interface EventsQuery {
  /** Null for all clusters. */
  readonly cluster: string | null;
  /** Only events of at least this level. */
  readonly level: Level;
  /** Only events after this id. */
  readonly after: number;
  /** Only events before this ID, if set. */
  readonly before?: number;
  /** Only events with these codes, if set. */
  readonly codes?: readonly string[];
  /** At most this many, the latest ones. */
  readonly limit: number;
}

/** An event from the history. */
export interface LoggedEvent {
  /** Increases with each event. */
  readonly id: number;
  /** ms since the epoch. */
  readonly at: number;
  readonly level: Level;
  readonly code: string;
  readonly cluster: string | null;
  readonly text: string;
}

export type WebEnv = {
  Bindings: HttpBindings;
  Variables: {
    asker: WebUser;
    /** Authenticates the request again. For long responses, since tokens can be revoked at any time. */
    reauthenticate: () => Promise<WebUser | null>;
  };
};
