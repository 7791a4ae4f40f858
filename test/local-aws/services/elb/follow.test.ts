import { expect, it, vi } from 'vitest';
import { type Clock, systemClock } from '../../../../src/base/clock.ts';
import type { Engine, EngineCall } from '../../../../src/docker/engine.ts';
import { EngineError } from '../../../../src/docker/engine-error.ts';
import type { BackendServer } from '../../../../src/local-aws/services/elb/balancer-config.ts';
import { openBalancers } from '../../../../src/local-aws/services/elb/balancers.ts';
import type { StackResource } from '../../../../src/local-aws/template/stack.ts';

const EMPTY = { properties: {}, metadata: {} };
const balancer = {
  ...{
    type: 'AWS::ElasticLoadBalancing::LoadBalancer',
    key: 'k',
    stage: 'ready',
    returnValues: { ref: 'web', attributes: {} },
  },
  definition: { properties: { Listeners: [{ LoadBalancerPort: '80', InstancePort: '80', Protocol: 'TCP' }] } },
} as unknown as StackResource;

it('load balancers are notified once per change, again after a failure or a restart, and once more at shutdown', async () => {
  const heard: string[] = [];
  let isAway = false;
  const engine = {
    async call({ path, body }: EngineCall) {
      if (isAway) throw new EngineError(500, 'away');
      if (path === '/containers/json') return [];
      // As after somebody stopped it.
      if (path.endsWith('/json')) return { State: { Running: false }, NetworkSettings: { Networks: {} } };
      const [, targets = 'nothing'] = /"targets":(\[.*?\])/.exec(String(body)) ?? [];
      if (path.endsWith('/archive')) heard.push(`${path} ${targets}`);
      return undefined;
    },
  } as unknown as Engine;
  // Each pause lasts until the test has looked.
  let next = (): void => {};
  const clock = {
    sleep: (_ms: number, signal: AbortSignal) =>
      new Promise<void>((resolve, reject) => {
        next = resolve;
        if (signal.aborted) reject(signal.reason);
        signal.addEventListener('abort', () => reject(signal.reason));
      }),
  } as unknown as Clock;
  const look = async (): Promise<readonly string[]> => {
    next();
    await new Promise((later) => setTimeout(later, 5));
    return heard.splice(0);
  };
  let members: readonly BackendServer[] = [{ id: 'i-1', address: '10.0.0.3' }];
  const { handlers, close } = openBalancers({
    ...{ engine, clock, image: async () => '', owners: () => [{ account: '1', region: 'eu' }] },
    contextOf: () => ({ resources: [balancer], membersOf: () => members }),
  });
  const said = (targets: string) => [`/containers/balancer-k/archive ${targets}`];
  expect(await look()).toEqual(said('["10.0.0.3:80"]'));
  expect(await look()).toEqual([]);
  members = [];
  isAway = true;
  expect(await look()).toEqual([]);
  isAway = false;
  expect(await look()).toEqual(said('[]'));
  const context = { stack: 's', stackId: 's', account: '1', region: 'eu' };
  await handlers[balancer.type]?.update({ ...balancer, definition: EMPTY }, new AbortController().signal, context);
  expect(await look()).toEqual([...said('nothing'), ...said('[]')]);
  members = [{ id: 'i-2', address: '10.0.0.4' }];
  await close();
  expect(heard).toEqual(said('["10.0.0.4:80"]'));
});

it('shutdown does not wait for an unresponsive Docker', async () => {
  const call = vi.fn(
    (_: EngineCall, signal: AbortSignal) =>
      new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason))),
  );
  const { close } = openBalancers({
    ...{ engine: { call } as unknown as Engine, image: async () => '', owners: () => [{ account: '1', region: 'eu' }] },
    clock: { ...systemClock, sleep: (ms, signal) => systemClock.sleep(ms / 100, signal) },
    contextOf: () => ({ resources: [balancer], membersOf: () => [] }),
  });
  await expect.poll(() => call).toHaveBeenCalledOnce();
  await close();
  // It was told a last time, in case that it hears now.
  expect(call).toHaveBeenCalledTimes(2);
});
