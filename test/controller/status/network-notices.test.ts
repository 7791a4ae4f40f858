import { expect, it } from 'vitest';
import { networkNotices } from '../../../src/controller/status/network-notices.ts';
import { aFault, planWith, seenWith, threeServers, W1, YOUNG } from '../../support/network/faults.ts';

const at = threeServers();

it('low address space and an MTU mismatch are notices, and mark nothing as unreached', () => {
  const network = { low: [{ name: 'shop', size: 253, isFull: false }], faults: [aFault('PacketsTooLarge', [W1])] };
  expect(networkNotices(seenWith(at, network))).toMatchObject([
    { kind: 'AddressesLow', what: expect.stringContaining('shop is nearly full') },
    { kind: 'PacketsTooLarge', cure: expect.stringContaining('mtu') },
  ]);
  expect(planWith(at, network).unreached).toBeUndefined();
});

it('a single network probe raises no notice', () => {
  expect(networkNotices(seenWith(at, { faults: [aFault('PacketsTooLarge', [W1], YOUNG)] }))).toEqual([]);
});
