import { expect, it } from 'vitest';
import {
  DESTINATION,
  destinationText,
  JUMP,
  parseDestination,
} from '../../../src/model/cluster-spec/ssh-destination.ts';

it.each([
  ['w1', { user: null, host: 'w1', port: null }],
  ['w1:65535', { user: null, host: 'w1', port: '65535' }],
  ['w1:2222', { user: null, host: 'w1', port: '2222' }],
  ['ops@[2001:db8::1]:22', { user: 'ops', host: '2001:db8::1', port: '22' }],
  ['deploy@2001:db8::5', { user: 'deploy', host: '2001:db8::5', port: null }],
  ['fe80::1%eth0', { user: null, host: 'fe80::1%eth0', port: null }],
  ['::1', { user: null, host: '::1', port: null }],
  ['CORP\\alice@w1', { user: 'CORP\\alice', host: 'w1', port: null }],
  ['alice@corp.example@w1:22', { user: 'alice@corp.example', host: 'w1', port: '22' }],
  ['ssh://deploy@w1:2222', { user: 'deploy', host: 'w1', port: '2222' }],
])('%s is a valid SSH destination', (text, parts) => {
  expect([DESTINATION.test(text), parseDestination(text)]).toEqual([true, parts]);
  expect(parseDestination(destinationText(parts))).toEqual(parts);
});

it.each([
  '-oProxyCommand=x',
  'me@-oProxyCommand=x',
  "a'b@w1",
  'a b',
  'w1;id',
  '$(id)@w1',
  'a,b',
  'w1:x',
  'w1:0',
  'w1:65536',
  '',
])('%s is not a valid SSH destination', (text) => expect(DESTINATION.test(text)).toBe(false));

it('two bastions are joined with a comma', () => {
  expect(JUMP.test('ops@outer,ops@inner:22')).toBe(true);
  expect(JUMP.test('ops@outer,')).toBe(false);
});
