import { DEPLOYMENT_PHASES } from '../../../../src/model/deployment.ts';
import { isShippedImage } from '../../../../src/model/shipped-images.ts';
import type { StackState } from '../../../../src/model/stack.ts';
import { reconcileEntriesOf } from '../../../../src/simulation/trace.ts';
import { type About, countersOf } from '../about.ts';
import { lacksDnsIn, stopsIn } from './intentions.ts';

const ever = (least: number, check: (stack: StackState) => unknown): About[string] => ({
  least,
  isIn: ({ trace }) => reconcileEntriesOf(trace).some(({ plan }) => plan.stacks?.[0] && check(plan.stacks[0])),
});

/** Counts what the next controller finds in the record. */
const killedIn = (phase: string): About[string] => ({
  least: 10,
  isIn: ({ trace }) =>
    reconcileEntriesOf(trace).some(({ by, observed: { record } }, i, all) => {
      const { deployment, rollback } = (record.ok && record.value?.deployments?.shop) || {};
      return by !== (all[i - 1]?.by ?? by) && (rollback ? 'rollback' : deployment?.phase) === phase;
    }),
});

const follows = (command: string): About[string] => ({
  least: 10,
  isIn: ({ trace }) => trace.entries.some((entry) => entry.kind === 'followed' && entry.command.startsWith(command)),
});

const ABOUT: About = {
  'exception: a task overlaps its replacement after a partition that no controller could fence': {
    least: 0,
    isIn: ({ trace }) => trace.entries.some((entry) => entry.kind === 'act' && entry.what === 'exception unfenced'),
  },
  'skep rolls back by itself': ever(50, ({ rollback }) => rollback?.isComplete && rollback.by === null),
  'an operator rolls back': ever(100, ({ rollback }) => rollback?.isComplete && rollback.by !== null),
  'a rollback is limited to a service': ever(20, ({ rollback }) => rollback?.isComplete && rollback.services),
  'skep withdraws a version': ever(
    10,
    ({ rollback }) => rollback?.isComplete && rollback.by === null && rollback.services,
  ),
  'a withdrawal restarts the previous version': ever(10, ({ because }) => because.includes('version was restarted')),
  'a built version is withdrawn': ever(
    10,
    ({ rollback }) =>
      rollback?.isComplete &&
      rollback.by === null &&
      rollback.cancelSteps?.some(({ service, from }) => rollback.services?.includes(service) && isShippedImage(from)),
  ),
  'a version is withdrawn after it has been healthy': ever(
    10,
    ({ lateFailure, rollback }) => lateFailure && rollback?.services,
  ),
  'skep restarts a server that Docker has stopped': {
    least: 10,
    isIn: ({ trace }) =>
      reconcileEntriesOf(trace).some(({ plan }) => plan.batch.some(({ kind }) => kind === 'restart-service')),
  },
  'a version is withdrawn for server errors': ever(
    10,
    ({ rollback, deployment }) =>
      rollback?.services && deployment?.services?.some(({ failure }) => failure === 'CheckFailed'),
  ),
  'Docker pauses an update for an expected exit': {
    least: 10,
    isIn: ({ trace }) =>
      reconcileEntriesOf(trace).some(
        ({ observed: { swarm } }) =>
          swarm.ok && swarm.value?.services.some(({ deployment }) => deployment?.recycling?.isPaused),
      ),
  },
  'a release is undone beside a domain without DNS': {
    least: 10,
    isIn: ({ trace }) =>
      reconcileEntriesOf(trace).some(
        ({ plan, worlds }) => plan.stacks?.[0]?.rollback && lacksDnsIn(worlds?.after ?? null),
      ),
  },
  'a site is stopped on purpose': { least: 10, isIn: ({ trace }) => stopsIn(trace).length > 0 },
  'a site shows a maintenance page': {
    least: 10,
    isIn: ({ trace }) =>
      reconcileEntriesOf(trace).some(({ observed }) => observed.httpChecks?.some((one) => one.responseStatus === 503)),
  },
  'a stack is deployed while an upgrade waits for its window': {
    least: 10,
    isIn: ({ trace }) =>
      reconcileEntriesOf(trace).some(
        ({ plan }) => plan.holds[0]?.reason === 'OutsideWindow' && plan.stacks?.[0]?.state === 'Deploying',
      ),
  },
  'a rollback is held': ever(5, ({ rollback, state }) => rollback && state === 'Held'),
  'a rollback is cancelled': ever(20, ({ because }) => because === 'the rollback was cancelled'),
  'a rollback to another major version is refused': ever(10, ({ rollbackTargets = [] }) =>
    rollbackTargets.some(({ steps }) => steps.some(({ refusal }) => refusal)),
  ),
  'a major version is held': ever(50, ({ alternativeChange }) => alternativeChange),
  'a failed version is held': ever(
    10,
    ({ rollback, state, change, alternativeChange }) => !rollback && state === 'Held' && change && !alternativeChange,
  ),
  'an outage explains a failure': ever(50, ({ deployment }) => deployment?.outage),
  'a crash within the watch fails a release': ever(10, ({ deployment }) =>
    deployment?.services?.some(({ failure }) => failure === 'Crashed'),
  ),
  'an HTTP check fails a release': ever(10, ({ deployment }) =>
    deployment?.services?.some(({ failure }) => failure === 'CheckFailed'),
  ),
  ...Object.fromEntries(
    ['move', 'restore', 'deploy', 'retry', 'confirm', 'rollback'].map((verb) => [
      `the operator follows advice to ${verb}`,
      follows(`skep ${verb} `),
    ]),
  ),
  ...Object.fromEntries(
    [...DEPLOYMENT_PHASES, 'rollback'].map((phase) => [`the controller is killed in ${phase}`, killedIn(phase)]),
  ),
};

export const { noCounts, addRan, addCounts, tellCounts, shortfalls } = countersOf(ABOUT, 'of releases and rollbacks');
