import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { systemRandom } from '../../src/base/random.ts';
import { templateOf } from '../../src/install/aws/stacks.ts';
import type { ClusterName } from '../../src/model/ids.ts';
import type { InfrastructureView } from '../../src/model/observed.ts';
import { createAccount } from '../../src/providers/aws/account.ts';
import type { ClusterRef } from '../../src/providers/refs.ts';
import { openEmptyAccount } from '../install/aws/empty-account.ts';
import { anAwsSpec } from '../support/aws/an-aws-spec.ts';

const { signal } = new AbortController();
const BALANCER = 'skep-one-Balancer';
/** Real time, without the pauses that spare AWS's rate limits. */
const clock = {
  ...systemClock,
  sleep: (ms: number, stop?: AbortSignal) => systemClock.sleep(ms <= 2_000 ? 20 : ms, stop),
};

/** The short form of test/long/aws-traffic.test.ts: the provider alone, and no instance. */
it('a cluster with a load balancer is created, survives failed updates, and is deleted, in a strict region', async () => {
  const failing = new Set<string>();
  const aws = await openEmptyAccount({
    strict: { operationMs: 150, deregistrationMs: 0 },
    failsUpdate: (name) => failing.has(name),
  });
  await aws.account.createStack('skep-account', templateOf('account'), {});
  await expect.poll(() => aws.account.table('skep').exists()).toBe(true);
  const options = { owner: 'me', table: 'skep', writer: '0.8', specs: aws.dir, variable: () => undefined };
  const { infrastructure, close } = createAccount({ ...options, clock, random: systemRandom }, null);
  onTestFinished(close);
  const refOf = (settings: object): ClusterRef => ({
    ...{ cluster: 'one' as ClusterName, path: 'one.yaml', term: 1 },
    spec: anAwsSpec(
      { templateVersion: 2, balancer: { follow: true }, ...settings },
      { workers: [{ name: 'web', count: 1 }] },
    ),
  });

  /** Takes the steps that the planner would, until the view or the result of a step is the expected one. */
  async function reconcile(
    ref: ClusterRef,
    ports: readonly string[],
    isDone: (view: InfrastructureView, said: string) => boolean,
  ) {
    for (let [said, deadline] = ['', Date.now() + 180_000]; ; await sleep(20)) {
      const view = await infrastructure.observe(ref, signal);
      if (view.ok && isDone(view.value, said)) return view.value;
      if (Date.now() > deadline) throw new Error(JSON.stringify({ view, said }));
      if (ref.isGoing) await infrastructure.destroy(ref, signal);
      else if (view.ok && view.value.shared.state !== 'ready' && !view.value.shared.stuck)
        await infrastructure.ensure(ref, { forwardTo: [] }, signal);
      if (!ref.isGoing)
        said = JSON.stringify(await infrastructure.followPorts?.(ref, { ports, forwardTo: [] }, signal));
    }
  }
  const forwards =
    (...open: readonly string[]) =>
    ({ shared, ports }: InfrastructureView): boolean =>
      shared.state === 'ready' && String(ports?.open) === String(open) && !ports?.difference && !ports?.underWay;

  const plain = refOf({});
  const { ports } = await reconcile(plain, ['80/tcp'], forwards('80/tcp'));
  const balancer = await aws.account.stack(BALANCER);
  expect((await aws.account.stack('skep-one-Pool-web'))?.isProtected).toBe(true);
  const destructive = vi.fn(() => undefined);
  for (const action of ['DeleteStack', 'DetachLoadBalancerTargetGroups']) aws.responses.set(action, destructive);

  failing.add('skep-one-Base');
  const allowing = (port: number) => refOf({ network: { allow: [{ port, from: ['0.0.0.0/0'] }] } });
  const held = await reconcile(allowing(81), ['80/tcp'], ({ shared }) => shared.stuck !== undefined);
  expect(held.shared.stuck?.why).toMatch(/^skep-one-Base: .*Internal error/);
  failing.clear();
  await reconcile(allowing(80), ['80/tcp'], forwards('80/tcp'));

  failing.add(BALANCER);
  await reconcile(allowing(80), ['80/tcp', '81/tcp'], (_, said) => said.includes('Internal error'));
  failing.clear();
  const after = await reconcile(allowing(80), ['80/tcp', '82/tcp'], forwards('80/tcp', '82/tcp'));
  expect([after.ports?.at, (await aws.account.stack(BALANCER))?.id]).toEqual([ports?.at, balancer?.id]);
  expect(destructive).not.toHaveBeenCalled();

  await reconcile({ ...plain, isGoing: true }, [], ({ shared }) => shared.leftovers === 0);
  const names = ['Base', 'Balancer', 'Pool-managers', 'Pool-web'];
  const read = () => Promise.all(names.map((name) => aws.account.stack(`skep-one-${name}`)));
  await read(); // stale
  expect(await read()).toEqual(names.map(() => null));
});
