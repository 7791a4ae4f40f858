import { expect, it } from 'vitest';
import { unmanagedMembers } from '../../../src/controller/status/nodes-status.ts';
import { aHostsSpec } from '../../support/hosts/hosts-world.ts';
import { aMember, anInfrastructure, aSpec, aSwarm } from '../../support/planner/builders.ts';

it('a manually joined server is reported with instructions to let skep manage it', () => {
  const why = (spec: Parameters<typeof unmanagedMembers>[0]) =>
    unmanagedMembers(spec, anInfrastructure([]), aSwarm({ members: [aMember('newbox')] })).map((one) => one.why);
  expect(why(aHostsSpec())).toEqual([expect.stringContaining('add it to spec.hosts.machines so that skep manages it')]);
  expect(why(aSpec())).toEqual(['it belongs to no machine of this cluster']);
});
