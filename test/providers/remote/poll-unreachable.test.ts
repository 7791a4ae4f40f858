import { expect, it } from 'vitest';
import type { ObservedHost } from '../../../src/model/hosts/observed-host.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import type { RemoteConnections } from '../../../src/providers/remote/connections.ts';
import { createUnreachableHostPoller } from '../../../src/providers/remote/poll-unreachable.ts';
import { createFakeClock } from '../../support/fake-clock.ts';

const PROD = 'prod' as ClusterName;
const host = (id: string, isSilent: boolean) => ({ id, engine: isSilent ? null : {} }) as unknown as ObservedHost;

function setUp() {
  const clock = createFakeClock();
  const asked: string[] = [];
  const hinted: string[] = [];
  const server = { isBack: false };
  const connections = {
    to: (_: string, id: string) => ({
      call: async () => {
        asked.push(id);
        if (!server.isBack) throw new Error('No route to host');
      },
    }),
  } as unknown as RemoteConnections;
  const hints = { notify: (cluster: string) => void hinted.push(cluster), hasSubscribers: () => true };
  return {
    clock,
    asked,
    hinted,
    server,
    returns: createUnreachableHostPoller(connections, hints, clock, new AbortController().signal),
  };
}

it('a cluster is reconciled once as soon as an unreachable host responds, and reachable hosts are not polled', async () => {
  const { clock, asked, hinted, server, returns } = setUp();
  returns.track(PROD, [host('w1', true), host('w2', false)]);
  returns.track(PROD, [host('w1', true), host('w2', false)]);
  await clock.step(31_000);
  expect([asked, hinted]).toEqual([['w1', 'w1'], []]);
  server.isBack = true;
  await clock.step(60_000);
  expect([asked.length, hinted]).toEqual([3, ['prod']]);
});

it('abandoned managers are polled more often, because together they could form a second swarm', async () => {
  const { clock, server, hinted, returns } = setUp();
  returns.track(PROD, [{ ...host('m2', true), isLost: true }]);
  await clock.step(60_000);
  server.isBack = true;
  await clock.step(5_000);
  expect(hinted).toEqual(['prod']);
});
