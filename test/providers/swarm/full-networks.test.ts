import { expect, it } from 'vitest';
import type { ApiService, ApiTask } from '../../../src/providers/swarm/api.ts';
import { withFullNetworks } from '../../../src/providers/swarm/full-networks.ts';

/** As an engine of 28.5 listed them: a network with 8 addresses, a service with 9 replicas, and one that came later. */
const NETWORK = { Id: 's85d', Name: 'small_tiny', IPAM: { Config: [{ Subnet: '10.98.0.0/29' }] } };
const serviceOn = (ID: string, VirtualIPs?: ApiService['Endpoint']): ApiService =>
  ({
    ID,
    Spec: { Name: ID, Mode: {}, TaskTemplate: { Networks: [{ Target: NETWORK.Id }] } },
    Endpoint: { ...VirtualIPs },
  }) as unknown as ApiService;
const services = [serviceOn('web', { VirtualIPs: [{ NetworkID: NETWORK.Id }] }), serviceOn('late')];
const task = (ServiceID: string, State: string, address?: string): ApiTask => ({
  ID: `${ServiceID} ${address}`,
  ServiceID,
  ...(address && { NodeID: 'n1', NetworksAttachments: [{ Network: { ID: NETWORK.Id }, Addresses: [address] }] }),
  CreatedAt: '2026-12-22T22:01:32Z',
  DesiredState: 'running',
  Status: { State, Timestamp: '2026-12-22T22:01:32Z', Message: State === 'new' ? 'created' : State },
});
const running = ['10.98.0.3/29', '10.98.0.4/29', '10.98.0.5/29'].map((address) => task('web', 'running', address));
const errorsOf = (tasks: readonly ApiTask[]) =>
  withFullNetworks(tasks, services, [NETWORK]).map(({ Status }) => Status.Err);

it('a task that waits for an IP address is reported with the exhausted network', () => {
  const told = 'the network small_tiny (10.98.0.0/29) has no free IP addresses';
  expect(errorsOf([...running, task('late', 'new')])).toEqual([undefined, undefined, undefined, told]);
  expect(errorsOf([...running.slice(1), task('late', 'new')]), 'one is free').toEqual([
    undefined,
    undefined,
    undefined,
  ]);
});

it('a task that its node rejected for lack of an IP address is also reported with the network', () => {
  const [first, ...others] = running as [ApiTask, ...ApiTask[]];
  const Err = 'node is missing network attachments, ip addresses may be exhausted';
  const lacking = { ...first, Status: { ...first.Status, State: 'preparing', Err } };
  expect(errorsOf([lacking, ...others])[0]).toMatch(/^the network small_tiny/);
});
