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

/** A policy adds the same group to every instance, so a notice names only the first few. */
const MAX_LISTED = 3;

/** One notice for each security group and lifecycle hook that was added outside skep, so that each can be muted. */
export function additionNotices({ infrastructure }: Observed): readonly Notice[] {
  const all = (infrastructure.ok && infrastructure.value.additions) || [];
  const distinct = new Map(all.map((each) => [each.addition.name, each]));
  return [...distinct.values()].map(({ addition: { kind, name }, difference }) => {
    const affected = all.filter(({ addition }) => addition.name === name);
    const listed = affected.slice(0, MAX_LISTED);
    const others = affected.length > MAX_LISTED ? ' and others' : '';
    return {
      kind,
      subject: { kind: 'Resource', name },
      what: `${listed.map(({ what }) => what).join(', ')}${others}: ${difference}`,
      ...remediedBy(
        `to accept it, add {reason: ${kind}, subject: ${name}} to spec.alerts.mute, once every pipeline and clone has skep 0.12 or later`,
        ...listed.flatMap(({ nextSteps }) => nextSteps),
      ),
    };
  });
}
