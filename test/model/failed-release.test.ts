import { describe, expect, it } from 'vitest';
import { SKEP } from '../../src/model/commands.ts';
import { commandStep } from '../../src/model/diagnosis.ts';
import { failedServicesOf, withFirstStep } from '../../src/model/status/failed-release.ts';

const rollback = commandStep('run ', SKEP.rollback('prod', 'shop'));
const services = [
  { name: 'shop_migrate', job: 'complete', failure: 'CheckFailed' },
  { name: 'shop_web', failure: 'CheckFailed' },
];
const stack = {
  name: 'shop',
  hash: 'a',
  state: 'Degraded',
  because: 'errors',
  nextSteps: [{ text: 'retry' }, rollback],
};

describe('a failed release', () => {
  it('names neither a completed job, which skep 0.11 marks, nor a cache that a rollback holds', () => {
    expect(failedServicesOf({ ...stack, deployment: { services } } as never)).toEqual(['shop_web']);
    const undone = { ...stack, rollback: { cancelSteps: [{ service: 'shop_cache', hasFailed: true }] } };
    expect(failedServicesOf(undone as never, [{ stack: 'shop', hash: 'a', services }] as never)).toEqual(['shop_web']);
  });

  it.each([
    ['the rollback while its site is down', 'Failing', [rollback.command, undefined]],
    ['the log otherwise', 'Passing', [SKEP.logs('prod', 'shop_web'), undefined, rollback.command]],
  ])('starts its advice with %s, also if it is ranked twice', (_, state, commands) => {
    const facts = { httpChecks: [{ stack: 'shop', state }] } as never;
    const ranked = withFirstStep('prod', { ...stack, deployment: { services } } as never, facts);
    expect(ranked.nextSteps?.map(({ command }) => command)).toEqual(commands);
    expect(withFirstStep('prod', ranked, facts)).toEqual(ranked);
  });
});
