import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { Engine } from '../../../src/docker/engine.ts';
import { EngineError } from '../../../src/docker/engine-error.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import type { Machine } from '../../../src/model/observed.ts';
import type { ApiService, ApiTask } from '../../../src/providers/swarm/api.ts';
import {
  createExitHealthReader,
  type ExitHealth,
  type ExitHealthByTask,
} from '../../../src/providers/swarm/exit-health.ts';
import { degradedServiceIds, stackFactsOf, tasksWithUnknownHealth } from '../../../src/providers/swarm/stack-facts.ts';

/** What an engine of 28.5 answered. Services that end are named for what they do, and all but `looping`, `never` and `hard` have `condition: on-failure`. */
const { services, tasks } = JSON.parse(readFileSync(new URL('recorded/ended-tasks.json', import.meta.url), 'utf8')) as {
  readonly services: readonly ApiService[];
  readonly tasks: readonly ApiTask[];
};
const ended = tasks.filter(({ DesiredState }) => DesiredState === 'shutdown');
const wanted = tasks.filter((task) => !ended.includes(task));
const serviceOf = (name: string) => services.find(({ Spec }) => Spec.Name === `shop_${name}`) as ApiService;
const endOf = (name: string) => ended.find(({ ServiceID }) => ServiceID === serviceOf(name).ID) as ApiTask;

const SAID = 'cannot reach the database at db:5432';
/** As the nodes' engines said it. */
const HEALTH: ExitHealthByTask = new Map<string, ExitHealth>([
  ...['later', 'sick', 'never', 'hard'].map((name) => [endOf(name).ID, { status: 'unhealthy' }] as const),
  ...['ends', 'migrate', 'looping'].map((name) => [endOf(name).ID, { status: 'none' }] as const),
]);

function factsOf(service: ApiService, health: ExitHealthByTask | null) {
  const open = new Set(tasks.map(({ NodeID = '' }) => NodeID));
  const { done = 0, givenUp = 0, error } = stackFactsOf(service, wanted, ended, open, health) ?? {};
  return { done, givenUp, why: error?.why, isOfThis: error?.isOfThis };
}

describe('exited tasks recorded from a real engine', () => {
  const itself = 'the process exits on its own, without an error';
  const unhealthy = 'its health check is failing';
  it.each([
    ['later', 'a web service whose health check failed after some time', { givenUp: 1, why: unhealthy }],
    ['sick', 'one that was never healthy', { givenUp: 1, why: unhealthy }],
    ['ends', 'one that ends at once, and publishes a port', { givenUp: 1, why: itself }],
    ['migrate', 'a migration', { done: 1, why: undefined, isOfThis: undefined }],
    ['never', 'a service that Docker starts again and again', { why: unhealthy }],
    ['hard', 'one that had to be killed for its health check', { why: unhealthy }],
    ['looping', 'one whose program ends by itself again and again', { why: itself }],
  ])('%s: %s', (name, _, told) => {
    expect(degradedServiceIds(services, wanted)).toContain(serviceOf(name).ID);
    expect(factsOf(serviceOf(name), HEALTH)).toEqual({ done: 0, givenUp: 0, isOfThis: true, ...told });
  });

  it('are inspected on their nodes only if those have more information', () =>
    expect(tasksWithUnknownHealth(services, ended).map(({ ID }) => ID)).toEqual(
      expect.arrayContaining([...HEALTH.keys()]),
    ));

  it('do not count as completed if the service has a health check and no node is reachable', () => {
    expect(factsOf(serviceOf('sick'), null)).toMatchObject({
      givenUp: 1,
      why: expect.stringContaining('on its own or because its health check failed'),
    });
    expect(factsOf(serviceOf('migrate'), null)).toMatchObject({ done: 1 });
  });

  it.each(['starting', 'healthy'] as const)("count as completed if their image's health check was %s", (status) =>
    expect(factsOf(serviceOf('migrate'), new Map([[endOf('migrate').ID, { status }]]))).toMatchObject({ done: 1 }),
  );

  it.each<[string, { readonly Labels?: Readonly<Record<string, string>>; readonly at?: string }, number]>([
    ['behind a proxy', { Labels: { 'traefik.http.services.web.loadbalancer.server.port': '8080' } }, 0],
    ['that ran for an hour', { at: '2026-12-22T23:00:00Z' }, 1],
    ['that ran for weeks', { at: '2027-01-22T22:00:00Z' }, 0],
  ])('count as completed or not, for a process %s', (_, { Labels = {}, at = '' }, done) => {
    const service = serviceOf('migrate');
    const { Status, ...task } = endOf('migrate');
    const own = { ...task, Status: { ...Status, Timestamp: at || Status.Timestamp } };
    const spec = { ...service.Spec, Labels: { ...service.Spec.Labels, ...Labels } };
    const facts = stackFactsOf({ ...service, Spec: spec }, [], [own], new Set(), HEALTH);
    expect(facts?.done ?? 0).toBe(done);
  });
});

describe('the health of an exited container', () => {
  const signal = new AbortController().signal;
  const task = endOf('later');
  const machines = [{ id: 'w1', engine: { nodeId: task.NodeID } }] as unknown as readonly Machine[];
  const Health = {
    Status: 'unhealthy',
    FailingStreak: 3,
    Log: [
      { ExitCode: 0, Output: '' },
      { ExitCode: 1, Output: `${SAID}\n` },
    ],
  };
  function asked(answers: readonly (unknown | Error)[]) {
    const left = [...answers];
    const call = async (): Promise<unknown> => {
      const answer = left.shift();
      if (answer instanceof Error) throw answer;
      return answer;
    };
    const look = createExitHealthReader({ engineOf: () => ({ call }) as unknown as Engine })(
      'demo' as ClusterName,
      machines,
    );
    return { left, look: async () => (await look([task], signal)).get(task.ID) };
  }

  it('is fetched from the node once, without the output of the check', async () => {
    const { left, look } = asked([{ State: { Health } }, 'never']);
    expect([await look(), await look()]).toEqual(Array(2).fill({ status: 'unhealthy' }));
    expect(left).toHaveLength(1);
  });

  it.each<[string, number, number | undefined, readonly number[], ExitHealth['status']]>([
    ['before the first probe', 0, undefined, [], 'starting'],
    ['while its probes failed in the start period', 0, undefined, [1, 1, 1, 1], 'starting'],
    ['while it was healthy', 0, undefined, [0, 0], 'healthy'],
    ['after fewer failures than its retries', 4, 5, [0, 1, 1, 1, 1], 'healthy'],
    ['after as many failures as its retries', 1, 1, [0, 1], 'unhealthy'],
  ])(
    'is the last result of the check, for a container that stopped %s',
    async (_, FailingStreak, Retries, codes, status) => {
      const Log = codes.map((ExitCode) => ({ ExitCode, Output: '' }));
      const container = { Config: { Healthcheck: { Retries } }, State: { Health: { ...Health, FailingStreak, Log } } };
      expect(await asked([container]).look()).toEqual({ status });
    },
  );

  it('is fetched again if the node was unreachable, but not if the container no longer exists', async () => {
    const { left, look } = asked([new Error('no answer'), new EngineError(404, 'No such container'), 'never']);
    expect([await look(), await look(), await look()]).toEqual([
      undefined,
      ...Array(2).fill({ status: 'none', engineRestart: 'after', isRemoved: true }),
    ]);
    expect(left).toHaveLength(1);
  });
});
