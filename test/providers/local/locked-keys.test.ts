import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { noFailpoint } from '../../../src/base/failpoint.ts';
import { ok } from '../../../src/base/result.ts';
import { EngineError } from '../../../src/docker/engine-error.ts';
import { tarOf } from '../../../src/docker/tar.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import { DEFAULT_SWARM_SECURITY } from '../../../src/model/swarm/swarm-security.ts';
import type { LocalMachinesOptions } from '../../../src/providers/local/machines.ts';
import { createSwarmStates } from '../../../src/providers/local/swarm-state.ts';
import { withLockedKeysGuard } from '../../../src/providers/swarm/locked-keys.ts';
import type { Swarm } from '../../../src/providers/swarm-control.ts';
import { aRef } from '../../support/planner/builders.ts';
import { aHostEngine } from './host-engine.ts';

const SURVIVOR = 'demo-managers-0001' as MachineId;
const PLAIN = '-----BEGIN PRIVATE KEY-----\nkek-version: 0\n\nAAAA\n-----END PRIVATE KEY-----\n';
const refused = { kind: 'refused', detail: expect.stringContaining('skep recover demo --unlock-key-file FILE') };

it.each([
  ['is recovered from an unencrypted key', PLAIN, { ok: true }],
  ['is not recovered from a locked key', PLAIN.replaceAll('PRIVATE', 'ENCRYPTED PRIVATE'), { problem: refused }],
  [
    'is not recovered from a key that is locked in the legacy format',
    PLAIN.replace('kek', 'Proc-Type: 4,ENCRYPTED\nkek'),
    { problem: refused },
  ],
  ['is left to the engine if there is no key', null, { ok: true }],
])('a swarm %s', async (_, key, expected) => {
  const host = aHostEngine({
    'HEAD /': () => {
      if (key === null) throw new EngineError(404, 'no such file');
    },
  }).engine;
  const stream = async () => Readable.from([tarOf({ 'swarm-node.key': key ?? '' })]) as IncomingMessage;
  const options = { host: { ...host, stream }, owner: 'me', forget: () => {}, failpoint: noFailpoint };
  const { hasLockedKeys } = createSwarmStates(options as unknown as LocalMachinesOptions);
  const told: MachineId[] = [];
  const forceNew: Swarm['forceNew'] = async (_ref, machine) => {
    told.push(machine);
    return ok(undefined);
  };
  const swarm = withLockedKeysGuard({ forceNew } as Swarm, hasLockedKeys);
  const { signal } = new AbortController();
  expect(await swarm.forceNew({ ...aRef(), term: 1 }, SURVIVOR, DEFAULT_SWARM_SECURITY, signal)).toMatchObject(
    expected,
  );
  expect(told).toEqual('ok' in expected ? [SURVIVOR] : []);
});
