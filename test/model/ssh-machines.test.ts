import { expect, it } from 'vitest';
import type { HostsBlock } from '../../src/model/cluster-spec/hosts-schema.ts';
import { SPEC_INVENTORY_MESSAGES } from '../../src/model/hosts/inventory.ts';
import { createSshMachines, parseSshMachines } from '../../src/model/hosts/ssh-machines.ts';
import type { ClusterName, MachineId } from '../../src/model/ids.ts';
import { aHostsSpec } from '../support/hosts/hosts-world.ts';

const demo = 'demo' as ClusterName;
const w1 = 'w1' as MachineId;
const blockOf = (lines: readonly string[]): HostsBlock =>
  aHostsSpec({ web: lines.length, lines: [...lines] }).spec.hosts as HostsBlock;

it('a host whose entry was removed stays known until it has been released', () => {
  const places = createSshMachines(SPEC_INVENTORY_MESSAGES);
  places.declare(demo, blockOf(['w1', 'w2']));
  places.declare(demo, blockOf(['w2']));
  expect(places.find(demo, w1)).toMatchObject({ line: { ssh: 'w1.example.com' }, isDeclared: false });
  expect(places.find(demo, 'w2' as MachineId)?.isDeclared).toBe(true);
});

it('another controller learns of a removed host from the stored inventory', () => {
  const [here, there] = [createSshMachines(SPEC_INVENTORY_MESSAGES), createSshMachines(SPEC_INVENTORY_MESSAGES)];
  here.declare(demo, blockOf(['w1', 'w2']));
  here.declare(demo, blockOf(['w2']));
  there.declare(demo, blockOf(['w2']));
  there.mergePersisted(demo, parseSshMachines(JSON.stringify(here.of(demo))) ?? []);
  expect(there.of(demo)).toEqual(here.of(demo));
});

it('an excluded host becomes eligible again on operator request, or when its entry changes', () => {
  const places = createSshMachines(SPEC_INVENTORY_MESSAGES);
  places.declare(demo, blockOf(['w1']));
  places.exclude(demo, w1, 1_000);
  places.declare(demo, blockOf(['w1']));
  expect(places.find(demo, w1)?.benchedAt).toBe(1_000);
  places.applyRetries(demo, [
    { kind: 'retry', at: 999 },
    { kind: 'retry', at: 1_001, subject: 'rollout' },
  ]);
  expect(places.find(demo, w1)?.benchedAt).toBe(1_000);
  places.applyRetries(demo, [{ kind: 'retry', at: 1_001, subject: 'nodes' }]);
  expect(places.find(demo, w1)?.benchedAt).toBeUndefined();
  places.exclude(demo, w1, 2_000);
  const { ssh, machines } = blockOf(['w1']);
  places.declare(demo, { ssh, machines: machines.map((line) => ({ ...line, zone: 'other' })) });
  expect(places.find(demo, w1)?.benchedAt).toBeUndefined();
});

it('an inventory in a newer format is ignored', () => {
  expect(parseSshMachines('[{"line": 7}]')).toBeNull();
  expect(parseSshMachines('')).toBeNull();
});
