import { expect, it } from 'vitest';
import type { ApiNode, ApiService, ApiTask } from '../../../src/providers/swarm/api.ts';
import { viewNetworks } from '../../../src/providers/swarm/networks-view.ts';

/** As Docker 28.5 answers, without the fields that skep does not read. */
const NODE = {
  ID: 'n1',
  Version: { Index: 9 },
  Spec: { Role: 'manager', Availability: 'active' },
  Description: { Hostname: 'm1' },
  Status: { State: 'ready', Addr: '192.0.2.1' },
} as const satisfies ApiNode;
const SERVICE: ApiService = {
  ID: 's1',
  Version: { Index: 12 },
  Spec: { Name: 'api', Mode: { Replicated: { Replicas: 2 } } },
  Endpoint: { VirtualIPs: [{ NetworkID: 'shop1' }] },
};
const task = (ID: string, State: string): ApiTask => ({
  ID,
  ServiceID: 's1',
  NodeID: 'n1',
  CreatedAt: '2026-12-23T01:16:10Z',
  DesiredState: 'running',
  Status: { State, Timestamp: '2026-12-23T01:16:15Z' },
  NetworksAttachments: [{ Network: { ID: 'shop1' }, Addresses: ['10.0.1.3/24'] }],
});
const IPAM = { Config: [{ Subnet: '10.0.1.0/24' }] };

it('the network view reports where running tasks are, and how many addresses are in use', () => {
  const networks = [
    { Id: 'ingress1', Name: 'ingress', Ingress: true, IPAM },
    { Id: 'shop1', Name: 'shop', Options: { encrypted: '' }, IPAM },
  ];
  const view = viewNetworks([NODE], [SERVICE], [task('t1', 'running'), task('t2', 'starting')], networks);
  expect(view.servers).toEqual([{ id: 'n1', name: 'm1', address: '192.0.2.1', isReady: true }]);
  expect(view.networks).toMatchObject([
    { name: 'ingress', isIngress: true, used: { services: 0, tasks: 0, servers: 1 } },
    { name: 'shop', isEncrypted: true, size: 253, used: { services: 1, tasks: 2, servers: 1 } },
  ]);
  const since = Date.parse('2026-12-23T01:16:15Z');
  expect(view.services[0]?.tasks).toEqual([{ id: 't1', server: 'n1', since, addresses: { shop1: '10.0.1.3' } }]);
});
