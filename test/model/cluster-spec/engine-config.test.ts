import { expect, it } from 'vitest';
import { engineConfig } from '../../../src/model/cluster-spec/engine-config.ts';

it.each([
  ['with the experimental feature flag', { features: { 'swarm-nftables': true } }, true],
  ['when Docker writes no rules', { iptables: false }, true],
  ['with the feature flag off', { features: { 'swarm-nftables': false } }, false],
])('the nftables firewall backend is validated %s', (_, more, isTaken) => {
  expect(engineConfig.safeParse({ 'firewall-backend': 'nftables', ...more }).success).toBe(isTaken);
});
