import { orDelete } from '../../controller/plan/lifecycle/may-be-deleted.ts';
import type { Declared, Suspicion } from '../../model/declared.ts';
import type { StatusFile } from '../../model/status/status.ts';

/** Treats a cluster without a spec as if its deletion grace period had expired, because a plan looks ahead. */
export const declaredAsAbsent = (file: StatusFile | null): Declared => ({
  kind: 'absent',
  absence: { firstMissedAt: null, settled: true, settlesAt: null, suspicion: suspicionIn(file) },
});

/** Only the controller saw the spec disappear, so any suspicion is taken from the hold that it wrote to the status. */
function suspicionIn(file: StatusFile | null): Suspicion | null {
  const hold = file?.status.holds.find(({ reason }) => reason === 'DeletionHeld');
  return hold && file
    ? { why: hold.why, cure: hold.release.replace(orDelete(file.metadata.name, file.status.provider), '') }
    : null;
}
