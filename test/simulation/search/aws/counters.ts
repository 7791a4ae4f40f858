import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { type About, countersOf } from '../about.ts';
import { READ_FAULTS } from './generate-schedule.ts';

const ACTIONS = ['EnterStandby', 'ExitStandby', 'DetachInstances', 'AttachInstances', 'SetDesiredCapacity'];

const injected = (key: string, least: number) => ({
  least,
  isIn: ({ injectedFaults }: ScenarioResult) => injectedFaults.has(key),
});

const ABOUT: About = Object.fromEntries([
  ...ACTIONS.map((action) => [`Auto Scaling accepts the operator's ${action}`, injected(`${action} × console`, 150)]),
  ['an operator deletes a group', injected('DeleteAutoScalingGroup × console', 50)],
  ['an operator deletes the record', injected('DeleteItem × console', 50)],
  ...READ_FAULTS.map((fault) => [`a read has the fault ${fault}`, injected(`${fault} × aws`, 100)]),
]);

export const { noCounts, addRan, addCounts, tellCounts, shortfalls } = countersOf(ABOUT, 'in Auto Scaling groups');
