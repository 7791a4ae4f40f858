import type { StackState } from '../../../../src/model/stack.ts';
import type { ScenarioResult } from '../../../../src/simulation/run-schedule.ts';
import { changesOf, reconcileEntriesOf } from '../../../../src/simulation/trace.ts';
import type { About } from '../about.ts';

type Traced = Pick<ScenarioResult, 'trace'>;

const isEver = ({ trace }: Traced, state: StackState['state'], why = /./): boolean =>
  reconcileEntriesOf(trace).some(({ plan }) =>
    plan.stacks?.some((one) => one.state === state && why.test(one.because)),
  );

const isDrift = (entry: ScenarioResult['trace']['entries'][number]): boolean =>
  entry.kind === 'look' && entry.plan.drift.some(({ what }) => what.startsWith('stack '));

const hasFault = ({ trace }: Traced): boolean =>
  trace.entries.some((e) => e.kind === 'call' && e.method.startsWith('stacks.') && e.fault !== null);

const hasDeath = ({ scenario, trace }: ScenarioResult): boolean =>
  scenario.events.some(({ what }) => what.kind === 'die' && what.on?.startsWith('stacks.')) &&
  trace.entries.some((e) => e.kind === 'life' && e.what.includes('stacks.'));

const hasGrown = ({ trace }: Traced): boolean =>
  reconcileEntriesOf(trace).some(({ plan }) =>
    Object.values(plan.sizes ?? {}).some((says) => says.includes(' more requested')),
  );

export const ABOUT: About = {
  'a stack is rolled back': { least: 100, isIn: (ran) => isEver(ran, 'RolledBack') },
  'an update of a stack pauses': { least: 50, isIn: (ran) => isEver(ran, 'Failed', / update of .* stopped/) },
  'a stack was changed by hand': { least: 100, isIn: (ran) => ran.trace.entries.some(isDrift) },
  'a stack waits, since it would lose data': { least: 50, isIn: (ran) => isEver(ran, 'Held', / without /) },
  'a stack leaves the document': { least: 50, isIn: ({ trace }) => changesOf(trace, 'remove-deployment').length > 0 },
  'a deployment is refused, late or lost': { least: 50, isIn: hasFault },
  'a controller dies around a deployment': { least: 20, isIn: hasDeath },
  'a failed migration blocks its application': {
    least: 10,
    isIn: (ran) => isEver(ran, 'Failed', /^job .*not deployed yet/),
  },
  'skep rolls a stack back': { least: 10, isIn: (ran) => isEver(ran, 'RolledBack', /automatically, because/) },
  'a pool grows for a stack': { least: 20, isIn: hasGrown },
};
