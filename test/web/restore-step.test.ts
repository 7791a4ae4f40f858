import { expect, it } from 'vitest';
import { startEmptyStep } from '../../src/model/problems/lost-data-node.ts';
import { restoreStep } from '../../src/model/problems/recovery-steps.ts';
import { Steps } from '../../src/web/next-steps.tsx';

it.each([
  [restoreStep('if it is lost', 'prod', 's1', 0), true],
  [startEmptyStep('if it is lost'), false],
])('the label of the collapsed steps tells a restore from an empty start: %#', (step, namesRestore) => {
  const [, label = ''] =
    /<summary>(.*)<\/summary>/.exec(String(Steps({ of: [{ text: 'bring s1 back' }, step] }))) ?? [];
  expect([label.includes('can lose data'), label.includes('restore')]).toEqual([true, namesRestore]);
});
