import type { BackupsRecord } from '../../../model/data/backups.ts';
import { servicesStoppedBy } from '../../../model/data/operation.ts';
import type { Wait } from '../../../model/plan.ts';
import type { Step } from '../../../model/step.ts';
import { cancelMove, isStoppedByMove } from '../moves/move.ts';
import type { Situation } from '../situation.ts';
import { planBackups } from './backups.ts';

/** What restarts a service that skep has stopped for work on its data. */
export interface StoppedServicesPlan {
  readonly steps: readonly Step[];
  /** As the record should have it first. */
  readonly note: BackupsRecord | null;
  readonly wait: Wait;
}

const RECHECK_MS = 250;

/**
 * While skep changes nothing else, such as during a pause, no service stays stopped: a move is cancelled, and a backup
 * or restore continues until its services have started. Null: skep has stopped none.
 */
export function planStoppedServices(at: Situation): StoppedServicesPlan | null {
  const { move, work, ...others } = at.record.backups ?? { services: {} };
  const isMoving = move !== undefined && isStoppedByMove(move);
  const legacy = work?.still?.since === undefined ? [] : [work.service];
  const [service] = isMoving ? [move.service] : [...servicesStoppedBy(others.operation), ...legacy];
  if (service === undefined) return null;
  const wait = { what: `${service} is started again`, recheckMs: RECHECK_MS };
  if (isMoving && move.phase !== 'return')
    return { steps: [], note: { ...others, move: cancelMove(move, at.now, 'the cluster was paused') }, wait };
  const plan = planBackups(at);
  return plan && { steps: plan.steps, note: plan.note, wait: { ...wait, recheckMs: plan.lookAgainMs ?? RECHECK_MS } };
}
