import { expect, it } from 'vitest';
import { chooseTarget } from '../../../src/cli/releases/choose-rollback.ts';

it('--to takes the commit of a target, and otherwise one that only the history has', () => {
  const rollbackTargets = [
    { id: '11111111', commit: 'aaaaaaaa' },
    { id: '22222222', commit: 'bbbbbbbb' },
  ];
  const history = ['aaaaaaaa', 'cccccccc'].map((commit) => ({ stack: 'shop', hash: '22222222', commit }));
  const idOf = (to: string) => chooseTarget({ name: 'shop', rollbackTargets } as never, to, history as never)?.id;
  expect([idOf('aaaaaaaa'), idOf('cccccccc')]).toEqual(['11111111', '22222222']);
});
