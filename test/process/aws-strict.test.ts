import { setTimeout as sleep } from 'node:timers/promises';
import { AutoScalingClient, DescribeAutoScalingGroupsCommand } from '@aws-sdk/client-auto-scaling';
import { expect, it, onTestFinished, vi } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { systemRandom } from '../../src/base/random.ts';
import { templateOf } from '../../src/install/aws/stacks.ts';
import { AWS_CLI, SKEP } from '../../src/model/commands.ts';
import type { ClusterName } from '../../src/model/ids.ts';
import type { InfrastructureView } from '../../src/model/observed.ts';
import { createAccount } from '../../src/providers/aws/account.ts';
import type { AwsStack } from '../../src/providers/aws-account.ts';
import type { ClusterRef } from '../../src/providers/refs.ts';
import { openEmptyAccount } from '../install/aws/empty-account.ts';
import { anAwsSpec } from '../support/aws/an-aws-spec.ts';
import { runAdvice } from '../support/run-advice.ts';

const { signal } = new AbortController();
const BALANCER = 'skep-one-Balancer';
const POOL = 'skep-one-Pool-web';
/** Real time, without the pauses that spare AWS's rate limits. */
const clock = {
  ...systemClock,
  sleep: (ms: number, stop?: AbortSignal) => systemClock.sleep(ms <= 2_000 ? 20 : ms, stop),
};

/** The short form of test/long/aws-traffic.test.ts: the provider alone, and no instance. */
it('a cluster with a load balancer is created, survives failed updates and a deleted pool, and is deleted, in a strict region', async () => {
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
  const autoscaling = new AutoScalingClient({});
  onTestFinished(() => autoscaling.destroy());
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
  expect((await aws.account.stack(POOL))?.isProtected).toBe(true);
  const destructive = vi.fn(() => undefined);
  for (const action of ['DeleteStack', 'DetachLoadBalancerTargetGroups']) aws.responses.set(action, destructive);

  failing.add('skep-one-Base');
  const allowing = (port: number) => refOf({ network: { allow: [{ port, from: ['0.0.0.0/0'] }] } });
  const held = await reconcile(allowing(81), ['80/tcp'], ({ shared }) => shared.stuck !== undefined);
  expect(held.shared.stuck?.why).toMatch(/^skep-one-Base: .*Internal error/);
  failing.clear();
  await runAdvice(held.shared.stuck?.release ?? '', SKEP.retry(plain.cluster, 'rollout'), () =>
    reconcile({ ...allowing(81), retriedAt: Date.now() }, ['80/tcp'], forwards('80/tcp')),
  );
  await reconcile(allowing(80), ['80/tcp'], forwards('80/tcp'));

  failing.add(BALANCER);
  await reconcile(allowing(80), ['80/tcp', '81/tcp'], (_, said) => said.includes('Internal error'));
  failing.clear();
  const after = await reconcile(allowing(80), ['80/tcp', '82/tcp'], forwards('80/tcp', '82/tcp'));
  expect([after.ports?.at, (await aws.account.stack(BALANCER))?.id]).toEqual([ports?.at, balancer?.id]);
  expect(destructive).not.toHaveBeenCalled();

  // An operator deletes a pool's stack in the console, and follows the advice of the hold.
  const declared = [allowing(80), ['80/tcp', '82/tcp']] as const;
  await infrastructure.resize(declared[0], { pool: 'web', count: 1, machines: [] }, signal);
  await expect.poll(async () => (await aws.account.groups([POOL]))[0]?.instances).toHaveLength(1);
  const pool = (await aws.account.stack(POOL)) as AwsStack;
  aws.responses.clear();
  await aws.account.deleteStack(pool);
  const { shared } = await reconcile(...declared, (view) => view.shared.stuck !== undefined);
  await runAdvice(shared.stuck?.release ?? '', AWS_CLI.deleteGroup(POOL, pool.id), () => aws.account.deleteGroup(POOL));
  await runAdvice(shared.stuck?.release ?? '', AWS_CLI.deleteStack(pool.id), () => aws.account.deleteStack(pool));
  await reconcile(...declared, forwards('80/tcp', '82/tcp'));
  const { AutoScalingGroups } = await autoscaling.send(
    new DescribeAutoScalingGroupsCommand({ AutoScalingGroupNames: [POOL] }),
  );
  expect(AutoScalingGroups?.[0]?.TargetGroupARNs).toHaveLength(2);

  await reconcile({ ...plain, isGoing: true }, [], ({ shared }) => shared.leftovers === 0);
  const names = ['Base', 'Balancer', 'Pool-managers', 'Pool-web'];
  const read = () => Promise.all(names.map((name) => aws.account.stack(`skep-one-${name}`)));
  await read(); // stale
  expect(await read()).toEqual(names.map(() => null));
});
