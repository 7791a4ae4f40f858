import { expect, it } from 'vitest';
import { describeAbsence, type Managers } from '../../../src/install/managers/find-copies.ts';

it.each([
  [['s1'], '#a-server-from-skep-init-is-lost'],
  [['s1', 's2'], '#if-skep-ran-on-the-managers'],
])('links the loss of the servers %j to the section %s', (names, section) => {
  const machines = names.map((name) => ({ name })) as unknown as Managers['machines'];
  const found = { copies: [], failures: ['s1: timed out'], leader: null, best: null };
  expect(describeAbsence({ cluster: 'prod', machines }, found)).toContain(section);
});
