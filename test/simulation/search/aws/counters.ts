import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { type About, countersOf } from '../about.ts';

const ACTIONS = ['EnterStandby', 'ExitStandby', 'DetachInstances', 'AttachInstances', 'SetDesiredCapacity'];

const ABOUT: About = Object.fromEntries(
  ACTIONS.map((action) => [
    `Auto Scaling accepts the operator's ${action}`,
    { least: 200, isIn: ({ injectedFaults }: ScenarioResult) => injectedFaults.has(`${action} × console`) },
  ]),
);

export const { noCounts, addRan, addCounts, tellCounts, shortfalls } = countersOf(ABOUT, 'in Auto Scaling groups');
