import { clearedBy } from './diagnosis.ts';
import type { Hold } from './hold.ts';
import type { Problem } from './problem.ts';

/** A controller manages the clusters of one AWS region, and holds a spec that names another. */

export const REGION_FIELD = 'spec.aws.region';
/** The `what` of that hold. */
export const OTHER_REGION = 'manage a cluster in another region';

/** Null unless the provider has refused the spec's region. */
export function otherRegionHold(problem: Problem): Hold | null {
  if (problem.kind !== 'refused' || problem.field !== REGION_FIELD) return null;
  return {
    reason: 'SpecInvalid',
    what: OTHER_REGION,
    why: problem.detail,
    ...clearedBy(
      `correct ${REGION_FIELD} or AWS_REGION`,
      "or move the spec to the directory of that region's controller (docs/guides/many-clusters.md)",
    ),
  };
}
