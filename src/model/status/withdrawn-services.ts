import type { RollbackStatus } from './rollback-status.ts';

/** The services whose new version skep withdrew. The others keep theirs, so the stack can still be rolled back. */
export const withdrawnServicesOf = ({
  rollback,
}: {
  readonly rollback?: RollbackStatus | undefined;
}): readonly string[] => (rollback?.by === null ? (rollback.services ?? []) : []);
