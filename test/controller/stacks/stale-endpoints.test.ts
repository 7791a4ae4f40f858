import { expect, it } from 'vitest';
import { withStaleEndpoints } from '../../../src/controller/stacks/stale-endpoints.ts';
import type { Engine } from '../../../src/docker/engine.ts';

const UNPINNED = { ContainerSpec: { Image: 'web:1', Isolation: 'default' }, Placement: {} };
const PINNED = { ContainerSpec: { Image: 'web:1' }, Placement: { Constraints: ['node.hostname==w1'] } };
const PORT = { TargetPort: 80, PublishedPort: 8080 };
const INGRESS = { Mode: 'vip', Ports: [{ ...PORT, PublishMode: 'ingress' }] };
const HOST = { Mode: 'dnsrr', Ports: [{ ...PORT, PublishMode: 'host' }] };

it.each([
  ['with another port mode, and a task from before its pin', HOST, UNPINNED, true],
  ['with another port, and such a task', { Ports: [{ ...PORT, PublishedPort: 81 }] }, UNPINNED, true],
  ['with the same endpoint', { Ports: [PORT] }, UNPINNED, false],
  ['whose task started with the pin', HOST, PINNED, false],
  ['whose task Swarm replaces for its image', HOST, { ContainerSpec: { Image: 'web:0' } }, false],
  ['whose task Swarm replaces for its user', HOST, { ContainerSpec: { Image: 'web:1', User: '1' } }, false],
])('decides on a forced update of a service %s', async (_, endpoint, task, isForced) => {
  const engine = { call: async () => [{ Spec: task }] } as unknown as Engine;
  const servicesWith = (EndpointSpec: object) => [{ Spec: { Name: 'shop_web', TaskTemplate: PINNED, EndpointSpec } }];
  const names = await withStaleEndpoints(engine, servicesWith(INGRESS), servicesWith(endpoint), AbortSignal.any([]));
  expect(names).toEqual(isForced ? ['shop_web'] : []);
});
