import type { Declared, Suspicion } from '../../model/declared.ts';
import { withoutLegacyDeleteAdvice } from '../../model/status/legacy-text.ts';
import type { StatusFile } from '../../model/status/status.ts';

/** Treats a cluster without a spec as if its deletion grace period had expired, because a plan looks ahead. */
export const declaredAsAbsent = (file: StatusFile | null): Declared => ({
  kind: 'absent',
  absence: { firstMissedAt: null, settled: true, settlesAt: null, suspicion: suspicionIn(file) },
});

/** Only the controller saw the spec disappear, so any suspicion is taken from the hold that it wrote to the status. */
function suspicionIn(file: StatusFile | null): Suspicion | null {
  const hold = file?.status.holds.find(({ reason }) => reason === 'DeletionHeld');
  return hold ? { why: hold.why, cure: hold.toKeep ?? withoutLegacyDeleteAdvice(hold.release) } : null;
}
