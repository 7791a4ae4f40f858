import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { HostsBlock } from '../../../src/model/cluster-spec/hosts-schema.ts';
import { SPEC_INVENTORY_MESSAGES } from '../../../src/model/hosts/inventory.ts';
import { createSshMachines } from '../../../src/model/hosts/ssh-machines.ts';
import type { ClusterName, MachineId, NodeId } from '../../../src/model/ids.ts';
import { createDirectoryStore, createHostStore } from '../../../src/providers/remote/host-store.ts';
import { IN_NONE } from '../../support/hosts/hosts-status.ts';
import { aHostsSpec } from '../../support/hosts/hosts-world.ts';
import { aMachine } from '../../support/planner/builders.ts';
import { removeFolder } from '../../support/remove-folder.ts';

const DEMO = 'demo' as ClusterName;

it("a restarted controller knows a host's member ID, even if it read the spec first and no manager is reachable", async () => {
  const directory = mkdtempSync(join(tmpdir(), 'skep-store-'));
  onTestFinished(() => removeFolder(directory));
  const open = () => {
    const places = createSshMachines(SPEC_INVENTORY_MESSAGES);
    places.declare(DEMO, aHostsSpec().spec.hosts as HostsBlock);
    return { places, store: createHostStore(createDirectoryStore(directory), places) };
  };
  const [before, after] = [open(), open()];
  before.places.recordNodeIds(DEMO, [aMachine('w1', { engine: { ...IN_NONE, nodeId: 'id-w1' as NodeId } })]);
  await before.store.save(DEMO, { revision: 1, text: '{}' });
  await after.store.load(DEMO);
  expect(after.places.find(DEMO, 'w1' as MachineId)?.node).toBe('id-w1');
});

it('a command knows the managers that it last reached, also if the spec and the store lack them', async () => {
  const hosts = aHostsSpec().spec.hosts as HostsBlock;
  const places = createSshMachines(SPEC_INVENTORY_MESSAGES);
  places.declare(DEMO, { ...hosts, machines: hosts.machines.slice(1) });
  await createHostStore(createDirectoryStore('/nonexistent'), places, async () => hosts.machines.slice(0, 2)).load(
    DEMO,
  );
  expect(['m1', 'm2'].map((name) => places.find(DEMO, name as MachineId)?.isDeclared)).toEqual([false, true]);
});
