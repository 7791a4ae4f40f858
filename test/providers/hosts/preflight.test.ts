import { expect, it } from 'vitest';
import { SPEC_INVENTORY_MESSAGES } from '../../../src/model/hosts/inventory.ts';
import { createSshMachines } from '../../../src/model/hosts/ssh-machines.ts';
import { createDeclare } from '../../../src/providers/hosts/declare.ts';
import { createPreflight, type PreflightOptions } from '../../../src/providers/hosts/preflight.ts';
import type { ClusterDocument } from '../../../src/providers/refs.ts';
import { aHostsSpec } from '../../support/hosts/hosts-world.ts';

const declaring = (version: string): ClusterDocument => ({
  spec: aHostsSpec({ more: `  engine: {version: ${version}}` }),
  path: 'demo.yaml',
});

it('the doctor does not match 28.5.10 to the declared 28.5.1, although they share a prefix', async () => {
  const info = (Name: string) => ({ Name, ServerVersion: '28.5.10', Swarm: { NodeID: '' } });
  const places = createSshMachines(SPEC_INVENTORY_MESSAGES);
  const preflight = createPreflight({
    ...{ sshMachines: places, declare: createDeclare(places, '/') },
    connections: {
      to: (_: string, name: string) => ({ call: async () => info(name) }),
      awaitFirstAttempt: async () => {},
    },
    tunnels: { engineProblem: async () => null },
    blockers: { of: async () => ({ reason: 'the disk is full', isReachable: true }) },
  } as unknown as PreflightOptions);
  const { signal } = new AbortController();
  const [exam] = await preflight(declaring('28.5.1'), signal);
  expect(exam).toMatchObject({ level: 'warning', saw: expect.stringContaining('newer than the declared 28.5.1') });
  const [older] = await preflight(declaring('28.5.11'), signal);
  expect(older).toMatchObject({ level: 'trouble', saw: expect.stringContaining('the disk is full') });
  const [same] = await preflight(declaring('28.5.10'), signal);
  expect(same).toMatchObject({ level: 'ok' });
});

it('the doctor does not pass a server without Docker while the installation check is still running', async () => {
  const places = createSshMachines(SPEC_INVENTORY_MESSAGES);
  const preflight = createPreflight({
    ...{ sshMachines: places, declare: createDeclare(places, '/') },
    connections: { to: () => ({}), awaitFirstAttempt: async () => {} },
    tunnels: { engineProblem: async () => ({ engine: 'bare' }) },
    blockers: { of: async () => ({ reason: null, isReachable: true, awaits: 'fetches packages' }) },
  } as unknown as PreflightOptions);
  const [exam] = await preflight(declaring('28.5.1'), new AbortController().signal);
  expect(exam).toMatchObject({ level: 'warning', saw: expect.stringContaining('still checking') });
});
