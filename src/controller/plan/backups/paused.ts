import type { BackupsRecord } from '../../../model/data/backups.ts';
import { isStoppedByMove, type Move } from '../../../model/data/move.ts';
import { servicesStoppedBy } from '../../../model/data/operation.ts';
import type { Hold } from '../../../model/hold.ts';
import type { Wait } from '../../../model/plan.ts';
import type { Step } from '../../../model/step.ts';
import { failedSourceHold, hasNoWayBack } from '../moves/failed-source.ts';
import { cancelMove } from '../moves/move.ts';
import { applyDestinationWriter, withSourceWriter } from '../moves/stray-writers.ts';
import { isLive, type Situation } from '../situation.ts';
import { planBackups } from './backups.ts';

/** The plan that restarts services that skep stopped for a backup, restore or move. */
export interface StoppedServicesPlan {
  readonly steps: readonly Step[];
  /** The state to persist in the record first. */
  readonly nextRecord: BackupsRecord | null;
  readonly wait: Wait;
  /** Why a move that continues without its source has not started the services yet. */
  readonly hold?: Hold;
}

const RECHECK_MS = 250;

/**
 * Plans the restart of services that a backup, restore or move has stopped, for when skep changes nothing else, such as
 * during a pause. A move is canceled if its source can run the services. Any other operation continues until they have
 * started. Null if skep has not stopped any service, or if `planBackups` is needed and has no plan because the swarm is unreachable.
 */
export function planStoppedServices(situation: Situation): StoppedServicesPlan | null {
  const { move, work, ...otherFields } = situation.record.backups ?? { services: {} };
  const isMoving = move !== undefined && isStoppedByMove(move);
  const stoppedByLegacyWork = work?.still?.since === undefined ? [] : [work.service];
  const [service] = isMoving ? [move.service] : [...servicesStoppedBy(otherFields.operation), ...stoppedByLegacyWork];
  if (service === undefined) return planStrayWriters(situation);
  const wait = { what: `${service} is started again`, recheckMs: RECHECK_MS };
  if (isMoving && move.phase !== 'return' && !mayHaveLostSource(move, situation))
    return {
      steps: [],
      nextRecord: {
        ...otherFields,
        move: cancelMove(
          isLive(situation) ? applyDestinationWriter(move, situation) : move,
          situation.now,
          'the cluster was paused',
        ),
      },
      wait,
    };
  const plan = planBackups(situation);
  const hold = isMoving && isLive(situation) && failedSourceHold(move, situation);
  return (
    plan && {
      steps: plan.steps,
      nextRecord: plan.nextRecord,
      wait: { ...wait, recheckMs: plan.requeueAfterMs ?? RECHECK_MS },
      ...(hold && { hold }),
    }
  );
}

/** Records a writer on the wrong node of a move that waits, because its task may have ended by the time the move continues. */
function planStrayWriters(situation: Situation): StoppedServicesPlan | null {
  const { move, work, ...otherFields } = situation.record.backups ?? { services: {} };
  if (!move || move.phase === 'over' || !isLive(situation)) return null;
  const observed = withSourceWriter(move, situation);
  const next = applyDestinationWriter(observed, situation);
  if (next === move) return null;
  // The recorded cleanup of a destination would treat its files as disposable.
  const nextRecord = { ...otherFields, move: next, ...(work && next === observed && { work }) };
  const what = `the move of ${move.service} keeps the files on both of its nodes`;
  return { steps: [], nextRecord, wait: { what, recheckMs: RECHECK_MS } };
}

/** Whether a cancellation could leave the services down, although the move can still deliver their data. */
const mayHaveLostSource = (move: Move, situation: Situation): boolean =>
  isLive(situation) ? hasNoWayBack(move, situation) : move.finalVersion !== undefined;
