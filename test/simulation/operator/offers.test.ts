import { describe, expect, it } from 'vitest';
import { ON_SERVER, REMEDIATION_COMMANDS, SKEP } from '../../../src/model/commands.ts';
import { withAdvisedCommands } from '../search/operator/advised-commands.ts';
import { offeredIn, withOption } from '../search/operator/offers.ts';
import { effectsOf, firstButton, formOf } from '../search/operator/page.ts';

async function offerAfter(print: () => string) {
  const { text, advised } = await withAdvisedCommands(async () => ({ text: print() }));
  return offeredIn(text, advised);
}

describe('the simulated operator runs', () => {
  it.each([
    ['skep move shop db w2', null, () => `first run ${SKEP.move('shop', 'db', 'w2')} and then ${SKEP.resume('shop')}`],
    ['skep restore shop db --undo', null, () => `${SKEP.undoRestore('shop', 'db')}, or ${SKEP.restore('shop', 'db')}`],
    ['docker swarm leave --force', 'm1', () => `if no swarm needs it, run ${ON_SERVER.forceLeaveSwarm()} on m1.`],
  ])('the first command of a refusal: %s', async (command, on, print) =>
    expect(await offerAfter(print)).toEqual({ command, on }),
  );

  it('no command that is read-only, needs a file, or discards data', async () => {
    const print = () =>
      [
        SKEP.explain('shop'),
        SKEP.recover('shop', { from: 'BACKUP', keyFile: 'FILE' }),
        SKEP.firstBackup('shop', 'REPOSITORY'),
        REMEDIATION_COMMANDS.discardNodeData('shop', 'm1'),
      ].join('; ');
    expect(await offerAfter(print)).toBeNull();
  });

  it('the option that a rejection names, if it names no command', () => {
    const refusal = 'no manager is reachable: --from FILE restores a backup, and --start-over creates a new swarm';
    const next = withOption('skep recover shop --lost m1', refusal);
    expect(next?.command).toBe('skep recover shop --start-over');
    expect(withOption(next?.command ?? '', refusal)).toBeNull();
  });
});

it('the simulated operator presses the first button, and submits its form unchanged', () => {
  const page =
    '<a class="quiet" href="x">x</a><a class="button" href="clusters/a/do/confirm?change=1&amp;b=2">Agree</a>';
  expect(firstButton(page)).toBe('clusters/a/do/confirm?change=1&b=2');
  const form =
    '<form method="post"><input type="hidden" name="seen" value="s1"/><b>shop</b><input name="typed" required></form>';
  expect(formOf(form)).toEqual({ seen: 's1', typed: 'shop' });
  expect(formOf('<form action="./">')).toBeNull();
});

it('the effects listed on a page are compared without their numbers', () => {
  const page = (machines: string): string =>
    `<ul class="effects"><li>skep removes ${machines}.</li><li>Nothing else.</li></ul>`;
  expect(effectsOf(page('1 machine'))).toBe('skep removes machines. Nothing else.');
  expect(effectsOf(page('3 machines'))).toBe(effectsOf(page('1 machine')));
});
