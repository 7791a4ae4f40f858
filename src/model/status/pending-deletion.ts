import type { ClusterStatus } from './status.ts';

/** The `Ready` condition's reason for a cluster that will be deleted unless its spec is restored. */
export const DOCUMENT_MISSING = 'DocumentMissing';

/** The status message about a pending deletion. Null if none is pending. */
export const pendingDeletionMessage = (
  file: { readonly status: Pick<ClusterStatus, 'conditions'> } | null,
): string | null =>
  file?.status.conditions.find(({ type, reason }) => type === 'Ready' && reason === DOCUMENT_MISSING)?.message ?? null;
