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

/** What the current phase of an operation decides from. */
export interface PhaseInput {
  readonly at: LiveSituation;
  /** Undefined: `spec.backups` was removed while the operation ran. */
  readonly declared: BackupsSpec | undefined;
  /** The record entry of the operation's service. */
  readonly note: ServiceBackupRecord;
  /** The container work of this phase. */
  readonly work: RecordedWork | undefined;
  /** How that work ended. Null: it is still running, or there is none. */
  readonly result: DataResult | null;
}

/** What a phase decides. An empty transition waits. */
export interface Transition {
  /** The operation as it is to be recorded. */
  readonly next?: Operation;
  /** Work to record now, and to start in the next reconciliation. Null: forget the current work. */
  readonly work?: RecordedAction | null;
  readonly note?: ServiceBackupRecord;
  /** Service updates. They run together with the write of the record, so an earlier phase must have recorded their reason. */
  readonly steps?: readonly Step[];
}

export const BACKUPS_REMOVED = 'spec.backups was removed from the cluster spec';

export const serviceNamed = (name: string, { services }: SwarmView): ServiceView | undefined =>
  services.find((service) => service.name === name);

export const placeStep = ({ id, name, version }: ServiceView, to: Placement, why: string): Step => ({
  kind: 'place-service',
  service: id,
  name,
  version,
  to,
  why,
});

/** Tasks on a node that is down are ignored: the data container works on another node, or cannot start. */
export const hasStopped = ({ id }: ServiceView, { tasks, members }: SwarmView): boolean =>
  !tasks.some(
    (task) =>
      task.serviceId === id &&
      occupiesNode(task) &&
      members.some((one) => one.id === task.nodeId && one.state !== 'down'),
  );
