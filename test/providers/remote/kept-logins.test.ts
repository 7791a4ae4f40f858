import { expect, it } from 'vitest';
import { createLoginCache, type OpenLogin } from '../../../src/providers/remote/ssh/login-cache.ts';
import { createFakeClock } from '../../support/fake-clock.ts';

const refused = (by: string) => Promise.reject(new Error(`${by}: Permission denied (publickey). Look at it`));
const login = (): Promise<OpenLogin> => Promise.resolve({ ended: new Promise(() => {}), close: () => {} });

/** Asks for logins every second, and tells when there were attempts, in seconds. */
async function attempts(keys: readonly string[], seconds: number, open: (at: number) => Promise<OpenLogin>) {
  const clock = createFakeClock();
  const kept = createLoginCache(clock);
  const tried: number[] = [];
  for (let at = 0; at < seconds; at++) {
    for (const key of keys) {
      if (kept.find(key) !== null) continue;
      tried.push(at);
      kept.set(key, open(at)).catch(() => {});
    }
    await clock.step(1_000);
  }
  return tried;
}

it('an unreachable host is retried after 3 s', async () =>
  expect(await attempts(['w1'], 10, () => Promise.reject(new Error('No route to host')))).toEqual([0, 3, 6, 9]));

it('a host that refuses the login is retried with backoff', async () =>
  expect(await attempts(['w1'], 300, () => refused('ops@w1'))).toEqual([0, 15, 45, 105, 165, 225, 285]));

it('a server that closes connections after refused logins gets the same backoff', async () =>
  expect(
    await attempts(['w1'], 100, (at) =>
      at === 0 ? refused('ops@w1') : Promise.reject(new Error('Connection closed by 10.0.0.1 port 22')),
    ),
  ).toEqual([0, 15, 45]));

it('a bastion that refuses the login is retried for one host only, and all hosts continue once that succeeds', async () => {
  const hosts = ['w1', 'w2', 'w3'];
  expect(await attempts(hosts, 30, () => refused('ops@bastion'))).toEqual([0, 0, 0, 15]);
  expect(await attempts(hosts, 30, (at) => (at === 0 ? refused('ops@bastion') : login()))).toEqual([
    0, 0, 0, 15, 16, 16,
  ]);
});

it('a host with ufw limit, which counts the connections that it rejects, is reached again within a minute', async () => {
  const counted = [0, 0, 0, 0, 0];
  const tried = await attempts(['w1'], 120, (at) => {
    counted.push(at);
    const isLimited = counted.filter((earlier) => at - earlier <= 30).length > 5;
    return isLimited ? Promise.reject(new Error('Connection refused')) : login();
  });
  expect(tried.at(-1)).toBeLessThan(60);
});
