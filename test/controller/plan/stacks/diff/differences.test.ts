import { expect, it } from 'vitest';
import { ok } from '../../../../../src/base/result.ts';
import { serviceDifferences } from '../../../../../src/controller/plan/stacks/diff/differences.ts';
import type { ObservedStack } from '../../../../../src/model/stack.ts';
import type { SwarmView } from '../../../../../src/model/swarm/swarm-view.ts';
import { aService } from '../../../../support/planner/builders.ts';

const [old, next] = ['a', 'b'].map((digit) => `sha256:${digit.repeat(64)}`);

it.each([
  ['web:1', 'web:2', undefined, 'image: web:1 → web:2'],
  ['web:1', 'web:1', undefined, 'compose files changed'],
  [`web:main@${old}`, 'web:main', next, 'image: web:main@sha256:aaaaaaaaaaaa → web:main@sha256:bbbbbbbbbbbb'],
  [`web:main@${old}`, 'web:main', old, 'compose files changed'],
])('a plan shows the image change of a service from %s to %s', (before, image, digest, change) => {
  const labels = { 'com.docker.stack.namespace': 'shop', 'com.docker.stack.image': before, 'skep.deployed': 'w1' };
  const swarm = { services: [aService('shop_web', { labels })] } as unknown as SwarmView;
  const services = [{ name: 'shop_web', hash: 'w2', ports: [], isLive: false, image }];
  const followed = digest && { followed: { filesHash: 'h', images: { [image]: digest } } };
  const stack: ObservedStack = {
    name: 'shop',
    desired: ok({ hash: 'h', services, ...followed }),
    inProgress: null,
    last: null,
  };
  expect(serviceDifferences([stack], swarm)).toEqual([{ sign: '~', subject: 'service shop_web', change }]);
});

it.each([
  [{}, 'taken over and restarted: Docker reruns jobs on every deployment'],
  [{ 'skep.schedule': '0 3 * * *' }, 'taken over; restarted only if its files differ from the running service'],
])('a plan shows whether a takeover reruns a job with the labels %j', (more, change) => {
  const labels = { 'com.docker.stack.namespace': 'shop', ...more };
  const swarm = { services: [aService('shop_migrate', { mode: 'replicated-job', labels })] } as unknown as SwarmView;
  const desired = ok({ hash: 'h', services: [{ name: 'shop_migrate', hash: 'm', ports: [], isLive: false }] });
  expect(serviceDifferences([{ name: 'shop', desired, inProgress: null, last: null }], swarm)).toMatchObject([
    { change },
  ]);
});

it.each([
  [false, { sign: '-', subject: 'service shop_web' }],
  [true, { sign: '!', subject: 'stack shop', change: expect.stringContaining('keeps running') }],
])('a plan removes the services of an undeclared stack unless it is retained (%s)', (retainsStacks, difference) => {
  const labels = { 'com.docker.stack.namespace': 'shop' };
  const swarm = { services: [aService('shop_web', { labels })] } as unknown as SwarmView;
  const stack = { name: 'shop', desired: null, inProgress: null, last: null };
  expect(serviceDifferences([stack], swarm, retainsStacks)).toMatchObject([difference]);
});
