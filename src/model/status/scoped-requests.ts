import { isNewerMinor } from '../installed/writer-version.ts';
import type { ClusterStatus } from './status.ts';

/** The first version that knows the subject of a retry, and the target, services and cancellation of a rollback. */
const FIRST_VERSION = '0.8';

/**
 * An older controller would drop these fields, and execute the plain request. It can lead for as long as the record is
 * written for it, so the version of the current leader is not enough.
 */
export const acceptsScopedRequests = ({ controller }: Pick<ClusterStatus, 'controller'>): boolean =>
  controller?.writer !== undefined && !isNewerMinor(FIRST_VERSION, controller.writer);

export const describeOlderController = (cluster: string, option: string): string =>
  `${option} needs skep ${FIRST_VERSION} on every controller of ${cluster}, because an older one would ignore the option. Upgrade the controller. On the managers, the option works ten minutes after the upgrade. Nothing was done.`;
