import { isNewerMinor } from '../../base/versions.ts';
import type { ClusterStatus } from './status.ts';

/** The first version that knows the subject of a retry, and the target, services and cancellation of a rollback. */
export const SCOPED_REQUESTS_VERSION = '0.8';

/**
 * An older controller would drop these fields, and execute the plain request. It can lead for as long as the record is
 * written for it, so the version of the current leader is not enough.
 */
export const acceptsScopedRequests = ({ controller }: Pick<ClusterStatus, 'controller'>): boolean =>
  controller?.writer !== undefined && !isNewerMinor(SCOPED_REQUESTS_VERSION, controller.writer);
