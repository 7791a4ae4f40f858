import { expect, it } from 'vitest';
import { predictState } from '../../../../src/controller/plan/forecast/predict.ts';
import type { Step } from '../../../../src/model/step.ts';
import { aDesired, anInfrastructure, anObserved } from '../../../support/planner/builders.ts';

const held = ['a', 'b'].map((digest) => ({ digest, what: digest, why: '', differences: [`${digest} differs`] }));

/** The infrastructure, of which `a`, `b` and `c` differed, once it was corrected. */
function corrected(confirmed?: readonly string[]) {
  const { shared } = anInfrastructure([]);
  const differing = { state: 'partial', differences: ['a differs', 'b differs', 'c differs'], held } as const;
  const value = anInfrastructure([], { shared: { ...shared, ...differing } });
  const step: Step = {
    kind: 'ensure-infrastructure',
    forwardTo: ['10.88.0.1'],
    ...(confirmed && { confirmed }),
    why: '',
  };
  const { infrastructure } = predictState(anObserved({ infrastructure: { ok: true, value } }), [step], aDesired());
  return infrastructure.ok ? infrastructure.value.shared : null;
}

it('a forecast predicts the infrastructure as declared, except for unconfirmed changes', () => {
  expect(corrected()).toMatchObject({ state: 'partial', differences: ['a differs', 'b differs'], held });
  expect(corrected(['a'])).toMatchObject({ state: 'partial', differences: ['b differs'], held: [held[1]] });
  expect(corrected(['a', 'b'])).toMatchObject({ state: 'ready', differences: [], forwardTo: ['10.88.0.1'] });
});
