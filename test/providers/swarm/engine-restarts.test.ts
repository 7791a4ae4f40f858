import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { Engine, EngineCall } from '../../../src/docker/engine.ts';
import { EngineError } from '../../../src/docker/engine-error.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import type { Machine } from '../../../src/model/observed.ts';
import { isStoppedServer } from '../../../src/model/service/stopped-server.ts';
import type { ApiService, ApiTask } from '../../../src/providers/swarm/api.ts';
import { createExitHealthReader, type ExitHealthByTask } from '../../../src/providers/swarm/exit-health.ts';
import { parseService } from '../../../src/providers/swarm/service-view.ts';
import { crashesOf, exitFactsOf } from '../../../src/providers/swarm/stack-facts.ts';

/**
 * What a real engine reported after it was `killed`, and after it was then `restarted` cleanly. All services have the
 * condition `on-failure`. On SIGTERM, `srv` exits with 0 and `hard` with 143. `seed` had finished before.
 */
interface Recording {
  readonly now: string;
  readonly bridge: object;
  readonly services: readonly ApiService[];
  readonly tasks: readonly ApiTask[];
  readonly containers: readonly { readonly Id: string }[];
}

/** Returns a function that asks the node of a recording about its tasks. It has one cache, as a controller does. */
function aReader() {
  let node: Recording;
  async function call({ path }: EngineCall) {
    const found = path === '/networks/bridge' ? node.bridge : node.containers.find(({ Id }) => path.includes(Id));
    if (!found) throw new EngineError(404, 'No such container');
    return found;
  }
  const reader = createExitHealthReader({ engineOf: () => ({ call }) as unknown as Engine });
  return (recording: Recording) => {
    node = recording;
    const machines = [{ id: 'm1', engine: { nodeId: node.tasks[0]?.NodeID } }] as unknown as readonly Machine[];
    return reader('demo' as ClusterName, machines)(node.tasks, new AbortController().signal);
  };
}

function read(name: string, recording: Recording, health: ExitHealthByTask | null, storage: object = {}) {
  const now = Date.parse(recording.now);
  const service = recording.services.find(({ Spec }) => Spec.Name === name) as ApiService;
  const tasks = recording.tasks.filter(({ ServiceID }) => ServiceID === service.ID);
  const facts = exitFactsOf(service, tasks, new Set(), health, now);
  const deployment = { specHash: '', monitorMs: 0, startedAt: null, ...facts };
  return {
    ...{ done: facts.done, givenUp: facts.givenUp, crashes: crashesOf(service, tasks, health, now).crashedAt?.length },
    ...(isStoppedServer({ ...parseService(service), ...storage, deployment }, [], now) && { isRestarted: true }),
  };
}

describe.each(['28', '29'])('tasks of Docker %s', (version) => {
  const file = new URL(`recorded/engine-restarts-${version}.json`, import.meta.url);
  const { killed, restarted }: Record<'killed' | 'restarted', Recording> = JSON.parse(readFileSync(file, 'utf8'));

  it('show after a kill which server was stopped, and that nothing has crashed', async () => {
    const health = await aReader()(killed);
    expect(['srv', 'seed', 'hard'].map((name) => read(name, killed, health))).toEqual([
      { givenUp: 1, isRestarted: true },
      { done: 1 },
      {},
    ]);
  });

  it('have neither finished nor crashed while their node has not responded', () =>
    expect(['srv', 'hard'].map((name) => read(name, killed, new Map()))).toEqual([{}, {}]));

  it('are not restarted if no node can be asked, as through agents', () =>
    expect(read('srv', killed, null)).toEqual({ done: 1 }));

  it('do not crash again when a clean restart gives them a new timestamp', async () => {
    const ask = aReader();
    const uninterrupted = { ...killed, bridge: { Created: '2020-01-01T00:00:00Z' } };
    expect(read('hard', uninterrupted, await ask(uninterrupted))).toEqual({ crashes: 1 });
    expect(read('hard', restarted, await ask(restarted))).toEqual({});
  });

  it('of an old script on the files of a database do not count as long-running because of that timestamp', async () => {
    const aged = (recording: Recording) => ({
      ...recording,
      tasks: recording.tasks.map((task) => ({ ...task, CreatedAt: '2020-01-01T00:00:00Z' })),
    });
    const files = { localData: ['dump'], otherDatabaseTargets: { dump: '/dump' } };
    expect(read('seed', aged(restarted), await aReader()(restarted), files)).toEqual({ done: 1 });
    expect(read('seed', aged(restarted), null, files)).not.toHaveProperty('isRestarted');
    expect(read('seed', aged(killed), await aReader()(killed), files)).toEqual({ givenUp: 1, isRestarted: true });
  });
});
