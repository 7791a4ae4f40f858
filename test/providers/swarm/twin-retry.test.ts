import { describe, expect, it } from 'vitest';
import { startIsolatedServer } from '../../../src/providers/swarm/data/twin.ts';
import { aScriptedNode } from '../../support/engine/scripted-node.ts';

/** The node rejects the first task with this error. */
function startAfter(Err: string) {
  const tasks = [
    { State: 'rejected', Err },
    { State: 'running', ContainerStatus: { ContainerID: 'twin' } },
  ];
  const responses = {
    get '/tasks'() {
      return [{ Status: tasks.shift() }];
    },
  };
  return startIsolatedServer(aScriptedNode({ responses }).context, 'postgres', { ContainerSpec: { Image: 'pg' } }, []);
}

describe('a temporary database server', () => {
  it('is created again if its subnet is still in use on the node', () =>
    expect(startAfter('invalid pool request: Pool overlaps with other one')).resolves.toBe('skep-twin-n1'));

  it('is not created again after another error', () =>
    expect(startAfter('no space left')).rejects.toThrow('no space left'));
});
