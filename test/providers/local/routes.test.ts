import { expect, it } from 'vitest';
import { networksIn } from '../../../src/providers/local/routes.ts';

it('the routed networks of a host are parsed, without the default route', () => {
  const table = `Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT
eth0\t00000000\t010011AC\t0003\t0\t0\t0\t00000000\t0\t0\t0
br-1\t00001EAC\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0
tun0\t0000080A\t00000000\t0001\t0\t0\t0\t0000FFFF\t0\t0\t0
`;
  expect(networksIn(table)).toEqual(['172.30.0.0/24', '10.8.0.0/16']);
});
