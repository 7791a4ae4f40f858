import { sha256 } from '../model/hash.ts';
import type { ClusterName } from '../model/ids.ts';
import type { StatusFile } from '../model/status/status.ts';
import { type ActionKind, cautionsOf, releasedBy, retrySubjectOf } from './actions.ts';
import type { WebDependencies } from './dependencies.ts';

/** An operator's request. */
export interface OperatorRequest {
  readonly kind: ActionKind;
  /** Requests with the same ID are deduplicated. */
  readonly id: string;
  readonly by: string;
  readonly reason: string | null;
  /** In ms since the epoch. If null, the request lasts until it is revoked. */
  readonly until: number | null;
  readonly change: string | undefined;
  /** Limits a retry. */
  readonly subject?: string;
}

export const REQUEST_ID = /^[A-Za-z0-9_-]{1,64}$/;

/** Queues the request in the same place as commands such as `skep confirm`. */
export async function submitRequest(
  { metadata, status }: StatusFile,
  request: OperatorRequest,
  dependencies: WebDependencies,
): Promise<void> {
  const { change, ...rest } = request;
  const isRolloutRequest = request.kind === 'abort' || request.kind === 'rollout';
  const intent = {
    ...rest,
    at: dependencies.clock.now(),
    ...(isRolloutRequest && { specHash: status.specHash }),
    ...(change !== undefined &&
      (request.kind === 'retry' && retrySubjectOf(status, change) === change ? { subject: change } : { change })),
  };
  await dependencies.queueIntent({ cluster: metadata.name as ClusterName, intent });
}

/**
 * A digest of the state that the form showed. It changes with the spec, the holds or the risks, which forces the operator to
 * review again. For a pause, only other pauses count, because a cluster whose spec is gone must be paused quickly.
 */
export function formStateDigest(file: StatusFile, kind: ActionKind, change?: string): string {
  const { status } = file;
  const released = releasedBy(kind === 'pause' ? 'resume' : kind, status, change);
  const holds = released.map(({ reason, what, why }) => [reason, what, why]);
  return sha256(
    JSON.stringify(kind === 'pause' ? holds : [status.specHash, holds, ...cautionsOf(kind, file, change).risks]),
  ).slice(0, 16);
}
