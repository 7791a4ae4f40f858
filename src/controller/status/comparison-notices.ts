import { runsOnInstance } from '../../model/aws-controller.ts';
import { AWS_CLI, SKEP } from '../../model/commands.ts';
import type { Desired } from '../../model/desired.ts';
import { commandStep, remediedBy } from '../../model/diagnosis.ts';
import type { Observed } from '../../model/observed.ts';
import { describeGap } from '../../model/resource-drift.ts';
import type { Notice } from '../../model/status/status.ts';

/** The notice about resources on AWS that skep could not read. */
export function comparisonNotices({ infrastructure, cluster }: Observed, desired: Desired | null): readonly Notice[] {
  const gaps = infrastructure.ok && infrastructure.value.notCompared;
  if (!gaps || !desired) return [];
  const addPermissions = runsOnInstance(desired.spec)
    ? commandStep('to add the read permissions, run ', SKEP.install(cluster))
    : commandStep("to add the read permissions, run this in skep's directory: ", AWS_CLI.updateAccountStack());
  const remedy = gaps.some(({ error }) => error === null) ? addPermissions : 'skep compares them as soon as it can';
  return [{ kind: 'NotCompared', what: `not compared: ${gaps.map(describeGap).join(', ')}`, ...remediedBy(remedy) }];
}
