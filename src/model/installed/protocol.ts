import { z } from 'zod';
import { SKEP } from '../commands.ts';
import { intentSchema } from '../record.ts';
import type { ObserverAlert } from '../status/fleet-status.ts';
import type { CopyReport } from './copy-report.ts';
import {
  type FileSet,
  fileSetSchema,
  MAX_FILE_SET_BYTES,
  type PublishResult,
  publishRequestSchema,
} from './file-set.ts';

/** The largest message carries a file set. */
export const MAX_MESSAGE_BYTES = MAX_FILE_SET_BYTES + 65_536;

/** Orders the statuses that copies hold: by the term and then the time of the heartbeat that came with them. */
const stateVersionSchema = z.object({ term: z.number(), at: z.number() });
export type StateVersion = Readonly<z.infer<typeof stateVersionSchema>>;

const replicationCursorSchema = z.object({
  /** File name → digest, of the state files that the caller has. Null if it wants none. */
  digests: z.record(z.string(), z.string()).nullable(),
  version: stateVersionSchema,
  /** The last event that the caller received from this copy. */
  afterEvent: z.int(),
});
export type ReplicationCursor = Readonly<z.infer<typeof replicationCursorSchema>>;

/** A row of the history's `events` table. */
export interface ReplicatedEvent {
  readonly id: number;
  readonly at: number;
  readonly code: string;
  readonly level: string;
  readonly cluster: string | null;
  readonly pass: string | null;
  readonly term: number | null;
  readonly text: string;
  readonly facts: string;
}

export interface ReplicationBatch {
  readonly version: StateVersion;
  /** Every state file → its text, or null if the caller has it. Null if the caller needs none. */
  readonly files: Readonly<Record<string, string | null>> | null;
  readonly events: readonly ReplicatedEvent[];
  /** The caller's next `afterEvent`. */
  readonly lastEvent: number;
  /** The alerts that this copy sent as an observer, until a leader has taken them over. Omitted if there are none. */
  readonly observerAlerts?: readonly ObserverAlert[];
}

/** The requests that a copy serves. Copies of adjacent versions use it during upgrades, so only add optional fields. */
export const copyRequestSchema = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('report') }),
  z.object({ kind: z.literal('pull'), cursor: replicationCursorSchema }),
  /** Asks the copy to read the shared state, and to pull from `from`, now. */
  z.object({ kind: z.literal('refresh'), from: z.string() }),
  /** Without `id`, returns the file set that is in effect. */
  z.object({ kind: z.literal('get-files'), id: z.exactOptional(z.string().regex(/^\d+-[0-9a-f]+$/)) }),
  z.object({ kind: z.literal('put-files'), set: fileSetSchema }),
  z.object({ kind: z.literal('publish'), request: publishRequestSchema }),
  z.object({
    kind: z.literal('submit'),
    cluster: z.string(),
    intent: intentSchema,
    /** Set by a standby, so that a request is forwarded only once. */
    isForwarded: z.exactOptional(z.literal(true)),
  }),
]);
export type CopyRequest = Readonly<z.infer<typeof copyRequestSchema>>;

/**
 * - `accepted`: the request is on the cluster record.
 * - `rejected`: it is not, and never will be.
 * - `unknown`: writing it was attempted, and the result was lost. It is not attempted again.
 */
export type SubmitResult =
  { readonly kind: 'accepted' } | { readonly kind: 'rejected' | 'unknown'; readonly reason: string };

export const describeSubmitFailure = (
  { kind, reason }: Exclude<SubmitResult, { kind: 'accepted' }>,
  cluster: string,
): string =>
  kind === 'rejected'
    ? `the request was not accepted, and will not run later: ${reason}`
    : `the request may or may not have been accepted: ${reason}. Before you repeat it, check: ${SKEP.events(cluster)}`;

export interface CopyResponses {
  readonly report: CopyReport;
  readonly pull: { readonly report: CopyReport; readonly isAppointed: boolean; readonly batch: ReplicationBatch };
  readonly refresh: null;
  readonly 'get-files': FileSet | null;
  readonly 'put-files': null;
  readonly publish: PublishResult;
  readonly submit: SubmitResult;
}

/** Sends one request to a copy. Rejects if the copy is unreachable or reports an error. */
export type CallCopy = <Request extends CopyRequest>(
  request: Request,
  signal: AbortSignal,
) => Promise<CopyResponses[Request['kind']]>;
