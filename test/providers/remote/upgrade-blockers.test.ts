import { expect, it } from 'vitest';
import { createUpgradeBlockers } from '../../../src/providers/remote/engine/upgrade-blockers.ts';
import type { Tunnels } from '../../../src/providers/remote/ssh/tunnels.ts';
import { createFakeClock } from '../../support/fake-clock.ts';

const way = { ssh: 'w1', hostKey: null, options: { user: null, identityFile: null, config: null, jump: null } };
const signal = new AbortController().signal;

/** A host that answers one after the other; the last one for ever. */
function hostSaying(...answers: readonly (string | Error | 'nothing')[]) {
  const clock = createFakeClock();
  let asked = 0;
  const run = async (): Promise<string> => {
    const said = answers[Math.min(asked++, answers.length - 1)] ?? '';
    if (said instanceof Error) throw said;
    return said === 'nothing' ? new Promise(() => {}) : said;
  };
  const blockers = createUpgradeBlockers({ run } as unknown as Tunnels, clock, signal);
  return { clock, blockers, count: () => asked, ask: (since = 0) => blockers.of(way, '28.5.2', since, signal) };
}
const FACTS = `${createFakeClock().now() / 1_000} docker-ce:5:28.5.2-1 20.10.24 overlay2 false`;

it('what is in the way is asked again soon, and that nothing is holds longer', async () => {
  const { ask, clock, count } = hostSaying('no the disk is full', `facts ${FACTS}`);
  expect(await ask()).toEqual({ said: 'the disk is full', isReached: true });
  await ask();
  expect(count()).toBe(1);
  await clock.step(31_000);
  expect(await ask()).toEqual({ said: null, isReached: true });
  await clock.step(31_000);
  await ask();
  expect(count()).toBe(2);
});

it('an upgrade that goes on there has nothing in its way', async () =>
  expect(await hostSaying('facts').ask()).toEqual({ said: null, isReached: true }));

it('a host without a way in is told apart', async () =>
  expect(await hostSaying(new Error('Connection refused')).ask()).toEqual({
    said: 'Connection refused',
    isReached: false,
  }));

it('what failed is known without a question', async () => {
  const { ask, blockers, count } = hostSaying('facts');
  blockers.note(way, '28.5.2', { said: 'its engine does not start', isReached: true });
  expect(await ask()).toEqual({ said: 'its engine does not start', isReached: true });
  expect(count()).toBe(0);
});

it('why the last attempt failed is told while the next one runs, until one succeeds', async () => {
  const { ask, blockers, clock } = hostSaying('facts');
  blockers.note(way, '28.5.2', { said: 'its engine does not start', isReached: true });
  await clock.step(31_000);
  expect(await ask()).toEqual({ said: null, isReached: true, failed: 'its engine does not start' });
  blockers.forget(way, '28.5.2');
  expect(await ask()).toEqual({ said: null, isReached: true });
});

it('a pause on the host is told, and a retry by the operator asks the host at once', async () => {
  const { ask, count } = hostSaying('later 1766314800 apt could not install it', 'facts');
  expect(await ask()).toMatchObject({ said: 'apt could not install it', triesAgainAt: 1_766_314_800_000 });
  expect(await ask()).toMatchObject({ said: 'apt could not install it' });
  expect([await ask(1), count()]).toEqual([{ said: null, isReached: true }, 2]);
});

it('a look does not wait for packages that take long, and takes no silence for an answer', async () => {
  const { ask, clock } = hostSaying('nothing');
  const answer = ask();
  await clock.step(21_000);
  expect(await answer).toMatchObject({ said: null, awaits: expect.stringContaining('is downloading packages') });
});
