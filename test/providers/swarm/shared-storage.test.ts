import { describe, expect, it } from 'vitest';
import { expectSharedUnused } from '../../../src/providers/swarm/data/shared-storage.ts';
import { aScriptedNode } from '../../support/engine/scripted-node.ts';

const NAMES = ['site', '/mnt/share/app'];
const byDevice = (device: string) => ({ Source: 'other', VolumeOptions: { DriverConfig: { Options: { device } } } });

function check(mount: object, task: { readonly NodeID?: string; readonly State?: string } = {}) {
  const { NodeID = 'up', State = 'running' } = task;
  const responses = {
    '/services': [{ ID: 's', Spec: { Name: 'reader', TaskTemplate: { ContainerSpec: { Mounts: [mount] } } } }],
    '/nodes': ['up', 'down'].map((ID) => ({ ID, Status: { State: ID === 'up' ? 'ready' : 'down' } })),
    '/tasks': [{ ServiceID: 's', NodeID, Status: { State } }],
  };
  return expectSharedUnused(aScriptedNode({ responses }).context, NAMES);
}

describe('shared storage', () => {
  it.each([{ Source: 'site' }, { Source: '/mnt/share/app/images' }, byDevice('/mnt/share/app')])(
    'is in use by a service that mounts %j',
    (mount) => expect(check(mount)).rejects.toMatchObject({ flags: { isInUse: true, sharedWith: ['reader'] } }),
  );

  it.each([{ Source: 'site2' }, { Source: '/mnt/share/apple' }, byDevice('/mnt/share/other')])(
    'is not in use by a service that mounts %j',
    (mount) => expect(check(mount)).resolves.toBeUndefined(),
  );

  it.each([{ State: 'shutdown' }, { NodeID: 'down' }])('is not in use by the task %j', (task) =>
    expect(check({ Source: 'site' }, task)).resolves.toBeUndefined(),
  );
});
