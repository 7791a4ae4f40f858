import { describe, expect, it } from 'vitest';
import type { ApiService, ApiServiceSpec, ApiTask, ApiTaskSpec } from '../../../src/providers/swarm/api.ts';
import { degradedServiceIds, stackFactsOf } from '../../../src/providers/swarm/stack-facts.ts';

const AT = '2026-11-21T10:00:00Z';
const service = (
  restart: ApiTaskSpec['RestartPolicy'],
  Mode: ApiServiceSpec['Mode'] = { Replicated: { Replicas: 1 } },
) =>
  ({
    ID: 's',
    Version: { Index: 1 },
    Spec: {
      Name: 'shop_migrate',
      Labels: { 'com.docker.stack.namespace': 'shop' },
      TaskTemplate: { RestartPolicy: restart ?? null, ForceUpdate: 0 },
      Mode,
    },
  }) satisfies ApiService;
const task = (state: string, over: Partial<ApiTask> = {}, Err = ''): ApiTask => ({
  ID: `${state}-${over.Slot ?? 1}`,
  ServiceID: 's',
  NodeID: 'n1',
  Slot: 1,
  CreatedAt: AT,
  DesiredState: state === 'running' ? 'running' : 'shutdown',
  Status: { State: state, Timestamp: AT, Err },
  ...over,
});
const ONCE = { Condition: 'none' };
const LIMITED = { Condition: 'on-failure', MaxAttempts: 1 };
const GLOBAL = { Global: {} };

function facts(one: ApiService, ended: readonly ApiTask[], wanted: readonly ApiTask[] = []) {
  expect(degradedServiceIds([one], wanted), 'its ended tasks are asked for').toEqual(['s']);
  const { done = 0, givenUp = 0, error } = stackFactsOf(one, wanted, ended, new Set(['n1'])) ?? {};
  return { done, givenUp, why: error?.why };
}

describe("the facts about a stack's exited tasks", () => {
  const onNode = (NodeID: string) => ({ NodeID, Slot: undefined }) as unknown as Partial<ApiTask>;
  const again = task('running', { CreatedAt: '2026-11-21T10:00:01Z' });
  it.each<[string, ApiService, readonly ApiTask[], readonly ApiTask[], object]>([
    ['a migration that succeeded', service(ONCE), [task('complete')], [], { done: 1 }],
    ['one that Docker restarts only on failure', service(LIMITED), [task('complete')], [], { done: 1 }],
    ['one that failed', service(ONCE), [task('failed', {}, 'exit 1')], [], { givenUp: 1, why: 'exit 1' }],
    [
      'a second replica that is still running',
      service(ONCE, { Replicated: { Replicas: 2 } }),
      [task('complete', { Slot: 2 })],
      [again],
      { done: 1 },
    ],
    ['a replica that is no longer declared', service(ONCE), [task('complete', { Slot: 2 })], [], {}],
    [
      'a service whose process exits on its own',
      service(null),
      [task('complete', { Spec: { RestartPolicy: null, ForceUpdate: 3 } })],
      [{ ...again, DesiredState: 'ready', Status: { State: 'ready', Timestamp: AT } }],
      { why: 'the process exits on its own, without an error' },
    ],
    ['a task on each node', service(ONCE, GLOBAL), [task('complete', onNode('n1'))], [], { done: 1 }],
    ['one that gave up on its node', service(LIMITED, GLOBAL), [task('failed', onNode('n1'))], [], { givenUp: 1 }],
    ['one whose node is drained', service(LIMITED, GLOBAL), [task('failed', onNode('n2'))], [], {}],
  ])('%s', (_, one, ended, wanted, told) =>
    expect(facts(one, ended, wanted)).toEqual({ done: 0, givenUp: 0, why: undefined, ...told }),
  );

  it.each([
    ['skep.replicas', 'live', true],
    ['swarm.cronjob.enable', 'true', true],
    ['skep.schedule', '0 3 * * *', true],
    ['swarm.cronjob.enable', 'false', false],
  ])('a different replica count is not drift if another component sets it: %s: %s', (label, value, isSame) => {
    const hashWith = (Replicas: number) => {
      const one = service(null, { Replicated: { Replicas } });
      const Labels = { ...one.Spec.Labels, [label]: value };
      return stackFactsOf({ ...one, Spec: { ...one.Spec, Labels } }, [], [], new Set())?.specHash;
    };
    expect(hashWith(1) === hashWith(0)).toBe(isSame);
  });

  it("a start that Docker 29 has canceled does not hide the same version's crash", () => {
    const one = service(LIMITED);
    const Spec = one.Spec.TaskTemplate;
    const Err = 'failed to read config content: rpc error: code = Canceled desc = context canceled';
    const canceled = task('rejected', { Spec, Status: { State: 'rejected', Timestamp: again.CreatedAt, Err } });
    expect(facts(one, [task('failed', { Spec }, 'exit 1'), canceled]).why).toBe('exit 1');
    const older = { ...Spec, ContainerSpec: { Image: 'web:0' } };
    expect(facts(one, [task('failed', { Spec: older }, 'exit 1'), canceled]).why).toBe(Err);
  });

  it('a job reports its error until it completes', () => {
    const job = service(ONCE, { ReplicatedJob: { TotalCompletions: 1 } });
    const failed = task('failed', {}, 'exit 1');
    const next = { ...again, DesiredState: 'complete' };
    expect(facts(job, [failed], [next])).toEqual({ done: 0, givenUp: 0, why: 'exit 1' });
    const over = [{ ...next, Status: { State: 'complete', Timestamp: AT } }];
    expect(degradedServiceIds([job], over)).toEqual([]);
    expect(stackFactsOf(job, over, [failed], new Set())?.error).toBeUndefined();
  });
});
