import { expect, it } from 'vitest';
import { lastSecurity } from '../../src/model/status/last-security.ts';
import type { StatusFile } from '../../src/model/status/status.ts';

const LOCKED = { autolock: true, rootRotations: 0 };
const silent = { ok: false, problem: {} };
const saying = (security: object) => ({ ok: true, value: { id: 's', security } });

it.each([
  [
    'as an older skep observed them',
    { swarm: saying({ rootExpiresAt: null, autolock: true }), record: { ok: true, value: {} } },
    LOCKED,
  ],
  ['as carried over since', { swarm: silent, record: { ok: true, value: { security: LOCKED } } }, LOCKED],
  ["none for Docker's defaults", { swarm: saying({ autolock: false }), record: { ok: true, value: {} } }, null],
  ['none if they were never observed', { swarm: silent, record: { ok: true, value: null } }, null],
  ['none in a status without an observation', undefined, null],
])('the status reports the last known security settings of a swarm: %s', (_, observation, expected) => {
  expect(lastSecurity({ status: { observation } } as unknown as StatusFile)).toEqual(expected);
});
