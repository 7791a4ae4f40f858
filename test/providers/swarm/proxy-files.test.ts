import { describe, expect, it } from 'vitest';
import type { Engine, EngineCall } from '../../../src/docker/engine.ts';
import { EngineError } from '../../../src/docker/engine-error.ts';
import { localDataOf } from '../../../src/providers/swarm/list-local-data.ts';
import { readConfirmedFiles, withProxyFiles } from '../../../src/providers/swarm/proxy-files.ts';

const filesOf = (id: string) => ({ Configs: [{ ConfigID: id }], Secrets: [{ SecretID: id }] });

describe('a restart of the proxy', () => {
  it.each([
    ["takes the loader's files once a node has accepted them", 'running', 'current', 'skep-edge', 'current'],
    ['keeps its own while they are unconfirmed', 'starting', 'current', 'skep-edge', 'boot'],
    ['keeps its own while only an earlier loader runs', 'running', 'earlier', 'skep-edge', 'boot'],
    ['keeps its own without a loader', null, 'current', 'skep-edge', 'boot'],
    ['keeps its own if it has no volume', 'running', 'current', 'other', 'boot'],
  ])('%s', async (_, State, running, Source, expected) => {
    async function call({ path }: EngineCall) {
      if (State === null) throw new EngineError(404, 'no such service');
      if (path === '/tasks') return [{ Status: { State }, Spec: { ContainerSpec: filesOf(running) } }];
      return {
        ID: 'a',
        Spec: { Labels: { 'skep.kind': 'proxy-loader' }, TaskTemplate: { ContainerSpec: filesOf('current') } },
      };
    }
    const files = await readConfirmedFiles({ call } as unknown as Engine, new AbortController().signal);
    const ContainerSpec = { Mounts: [{ Type: 'volume', Source, Target: '/run/skep-edge' }], ...filesOf('boot') };
    const spec = withProxyFiles({ Name: 'skep-edge', Mode: { Global: {} }, TaskTemplate: { ContainerSpec } }, files);
    expect(spec.TaskTemplate?.ContainerSpec).toMatchObject(filesOf(expected));
  });
});

it("a node's data includes the proxy's volume only if that is on its disk", () => {
  const namesWith = (Options: Record<string, string> | null) =>
    localDataOf([{ Name: 'skep-edge', Driver: 'local', Labels: null, Options }], []).map(({ name }) => name);
  expect([namesWith({ type: 'tmpfs', device: 'tmpfs' }), namesWith(null)]).toEqual([[], ['skep-edge']]);
});
