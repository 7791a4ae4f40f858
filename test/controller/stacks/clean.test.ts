import { connect as connectTo } from 'node:net';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { describeExternalUsers, removeUnused } from '../../../src/controller/stacks/clean.ts';
import { namesNeededBy, readReleases } from '../../../src/controller/stacks/release-configs.ts';
import { encodeRelease, releaseNameOf } from '../../../src/controller/stacks/saved-release.ts';
import { createEngine, type Engine } from '../../../src/docker/engine.ts';
import { type StandInEngine, standInEngine } from '../../support/engine/stand-in-engine.ts';

const NEVER = new AbortController().signal;
let standIn: StandInEngine;
let engine: Engine;
const answers: Record<string, unknown> = {};
beforeEach(async () => {
  answers['GET /secrets'] = ['old', 'used', 'shared'].map((name) => ({ ID: `${name}-id`, Spec: { Name: name } }));
  answers['GET /networks'] = [{ Id: 'net-id', Name: 'shop_back' }];
  answers['GET /services'] = [{ Spec: { Name: 'other_web', Secrets: ['used-id'] } }];
  standIn = await standInEngine(answers);
  const connect = async () => connectTo(standIn.socket);
  engine = createEngine({ clock: systemClock, poolSize: 4, connect });
});
afterEach(() => {
  engine.close();
  standIn.close();
});

const removed = async (declared: readonly string[]) => {
  const left = await removeUnused(engine, 'shop', new Set(declared), NEVER);
  return { left, gone: standIn.asked.filter((what) => what.startsWith('DELETE')) };
};

describe('the cleanup after a deployment', () => {
  it('removes resources that no file declares and no service uses', async () => {
    expect(await removed(['shared'])).toEqual({
      left: [],
      gone: ['DELETE /secrets/old-id', 'DELETE /networks/net-id'],
    });
  });

  it('does not list the services if the files declare every resource', async () => {
    expect(await removed(['old', 'used', 'shared', 'shop_back'])).toEqual({ left: [], gone: [] });
    expect(standIn.asked).not.toContain('GET /services');
  });

  it("retains what Docker's rollback of a service needs", async () => {
    answers['GET /services'] = [
      { Spec: { Secrets: ['used-id'] }, PreviousSpec: { Secrets: ['old-id'], Networks: ['net-id'] } },
    ];
    expect((await removed([])).gone).toEqual(['DELETE /secrets/shared-id']);
  });

  it('retains a rollback target with its secrets, and removes an expired one', async () => {
    answers['GET /configs'] = ['old', 'shared'].map((name) => {
      const file = { services: {}, secrets: { key: { name } } };
      const Data = encodeRelease('shop', { file, desired: { hash: name, services: [] } } as never);
      return { ID: `release-${name}`, Spec: { Name: releaseNameOf('shop', name), Data } };
    });
    const { gone } = await removed(namesNeededBy('shop', await readReleases(engine, 'shop', ['old'], NEVER)));
    delete answers['GET /configs'];
    expect(gone).toEqual(['DELETE /configs/release-shared', 'DELETE /secrets/shared-id', 'DELETE /networks/net-id']);
  });

  it('reports resources that docker could not remove yet', async () => {
    answers['DELETE /networks/net-id'] = 'network shop_back is in use by task x';
    expect((await removed(['shared'])).left).toEqual(['shop_back']);
    delete answers['DELETE /networks/net-id'];
  });
});

it('a stack that cannot be removed is reported with the external services that use it', async () => {
  expect(await describeExternalUsers(engine, 'shop', NEVER)).toBe(
    'secret used is used by other_web: remove that first',
  );
  answers['GET /services'] = [];
  expect(await describeExternalUsers(engine, 'shop', NEVER)).toBeNull();
});
