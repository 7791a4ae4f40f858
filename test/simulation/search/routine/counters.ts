import type { StepKind } from '../../../../src/model/step.ts';
import { firstFaultAt } from '../../../../src/simulation/invariants/alerts.ts';
import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { changesOf } from '../../../../src/simulation/trace.ts';
import { type About, countersOf } from '../about.ts';

/** Whether skep took the step while an alert would have been a violation. */
const whileHealthy =
  (kind: StepKind) =>
  ({ trace }: ScenarioResult): boolean =>
    changesOf(trace, kind).some(({ at }) => at < firstFaultAt(trace));

const ABOUT: About = {
  'no alert is allowed until the end': { least: 200, isIn: ({ trace }) => !Number.isFinite(firstFaultAt(trace)) },
  'a machine is removed': { least: 50, isIn: whileHealthy('remove-machine') },
  'a stack is deployed': { least: 50, isIn: whileHealthy('deploy') },
  'a server reboots': { least: 5, isIn: whileHealthy('restart-machine') },
};

export const { noCounts, addRan, addCounts, tellCounts, shortfalls } = countersOf(ABOUT, 'without faults');
