import { expect, it } from 'vitest';
import { clearedBy, commandStep, losingData, storedDiagnosis } from '../../src/model/diagnosis.ts';
import { MAX_DETAIL_LENGTH, withStepsThatFit } from '../../src/model/problems/steps-that-fit.ts';

const RESTORE = losingData(commandStep('or run ', 'skep restore prod shop_db', ', which discards later writes'));

it('a step that loses data comes last, in the steps and in the sentence', () =>
  expect(clearedBy(RESTORE, false, 'start w1')).toEqual({
    release: `start w1; ${RESTORE.text}`,
    nextSteps: [{ text: 'start w1' }, RESTORE],
  }));

it('a status does not repeat a sentence that is only a cause', () =>
  expect(storedDiagnosis({ cause: '2 of 2 tasks running', nextSteps: [] })).toEqual({
    because: '2 of 2 tasks running',
  }));

it('a long notification omits a step instead of separating its command from its warning', () => {
  const cause = 'x'.repeat(MAX_DETAIL_LENGTH - 60);
  expect(withStepsThatFit(cause, [{ text: 'start w1' }, RESTORE])).toBe(`${cause}; to resolve: start w1`);
});
