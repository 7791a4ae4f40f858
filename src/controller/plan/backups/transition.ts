import { groupedBy } from '../../../base/grouped-by.ts';
import { memoizeByIdentity } from '../../../base/memoize.ts';
import type { BackupsSpec } from '../../../model/cluster-spec/backups-schema.ts';
import type { ServiceBackupRecord } from '../../../model/data/backups.ts';
import type { DataResult } from '../../../model/data/data-work.ts';
import type { Operation } from '../../../model/data/operation.ts';
import type { RecordedAction, RecordedWork } from '../../../model/data/recorded-work.ts';
import type { Placement } from '../../../model/policy/pinned-node.ts';
import type { Step } from '../../../model/step.ts';
import type { ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { occupiesNode } from '../drains/placement.ts';
import type { LiveSituation } from '../situation.ts';

/** The inputs of the current phase of an operation. */
export interface PhaseInput {
  readonly situation: LiveSituation;
  /** Undefined if `spec.backups` was removed while the operation ran. */
  readonly declared: BackupsSpec | undefined;
  /** The record entry of the operation's service. */
  readonly entry: ServiceBackupRecord;
  /** The container work of this phase. */
  readonly work: RecordedWork | undefined;
  /** The result of that work. Null if it is still running, or there is none. */
  readonly result: DataResult | null;
}

/** The result of evaluating a phase. An empty transition means wait. */
export interface Transition {
  /** The next state of the operation, to persist in the record. */
  readonly next?: Operation;
  /** Work to record now, and to start in the next reconciliation. Null clears the current work. */
  readonly work?: RecordedAction | null;
  readonly entry?: ServiceBackupRecord;
  /** Service updates. They run together with the write of the record, so an earlier phase must have recorded their reason. */
  readonly steps?: readonly Step[];
}

export const BACKUPS_REMOVED = 'spec.backups was removed from the cluster spec';

const servicesByName = memoizeByIdentity((services: SwarmView['services']) => groupedBy(services, ({ name }) => name));

export const serviceNamed = (name: string, { services }: SwarmView): ServiceView | undefined =>
  servicesByName(services).get(name)?.[0];

/** The step that updates a service's pin, replicas or database setup, at its observed version. */
export const placeStep = ({ id, name, version }: ServiceView, placement: Placement, why: string): Step => ({
  kind: 'place-service',
  service: id,
  name,
  version,
  to: placement,
  why,
});

/**
 * Whether no task of the service occupies a node any more. Tasks on a node that is down are ignored: the data container
 * works on another node, or cannot start.
 */
export const hasStopped = ({ id }: ServiceView, { tasks, members }: SwarmView): boolean =>
  !tasks.some(
    (task) =>
      task.serviceId === id &&
      occupiesNode(task) &&
      members.some((member) => member.id === task.nodeId && member.state !== 'down'),
  );
