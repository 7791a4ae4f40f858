import { describe, expect, it } from 'vitest';
import type { NodeId } from '../../../src/model/ids.ts';
import type { WorldService, WorldTask } from '../../../src/providers/simulated/workload.ts';
import type { World } from '../../../src/providers/simulated/world.ts';
import { INVARIANTS } from '../../../src/simulation/invariants/all.ts';
import type { TraceEntry } from '../../../src/simulation/trace.ts';
import type { SpecOptions } from '../../support/planner/builders.ts';
import { START } from '../../support/planner/builders.ts';
import { aLook, anEffect, aTrace, aWorld, memberIn, runTask, swarmIn } from '../support/a-trace.ts';

const WEB = { managers: 1, workers: { web: 2 } } as const;
const NODE = 'n-web-1' as NodeId;
const ENDED = 'demo: canceling a drain stopped a task of shop';

describe('S17: tasks stopped by a drain', () => {
  const drain = (world: World) =>
    void Object.assign(memberIn(world, 'web-1'), { availability: 'drain', labels: { 'skep.intent': 'remove:1' } });
  const first = <T>(list: readonly T[]): T => list[0] as T;

  interface Case {
    readonly overrides?: SpecOptions;
    readonly service?: Partial<WorldService>;
    /** What came in the place of the task. */
    readonly next?: Partial<WorldTask> | null;
    readonly later?: Partial<WorldService>;
    readonly acts?: readonly TraceEntry[];
  }
  /** The only task of a service is on the node that is drained. */
  function judged({ overrides = WEB, service = {}, next = null, later = {}, acts = [] }: Case): readonly string[] {
    const before = aWorld(overrides);
    runTask(before, 'web-1');
    Object.assign(first(swarmIn(before).services), service);
    const end = structuredClone(before);
    const [task] = swarmIn(end).tasks as [WorldTask];
    Object.assign(task, { desired: 'shutdown', state: 'shutdown' });
    Object.assign(first(swarmIn(end).services), later);
    if (next) swarmIn(end).tasks.push({ ...task, id: 't2', desired: 'running', startedAt: null, ...next });
    const trace = aTrace([anEffect('set-node', before, drain), ...acts], {
      end: { at: 9_000, declared: new Map(), statuses: new Map(), worlds: [end] },
    });
    return INVARIANTS.S17(trace).map(({ why }) => why);
  }

  it.each<[string, Case]>([
    ['it was not replaced', {}],
    ['its replacement never started', { next: { state: 'starting', broken: true }, service: { broken: true } }],
  ])('detects a permanently stopped task: %s', (_, one) => {
    expect(judged(one)).toEqual(['demo: a drain permanently stopped a task of shop']);
  });

  it.each<[string, Case]>([
    ['another task is running', { next: { state: 'running', startedAt: START + 1 } }],
    ['another task ran, and exited later', { next: { state: 'failed', desired: 'shutdown', startedAt: START + 1 } }],
    ['another task ran earlier, as in a start-first update', { next: { state: 'running', startedAt: START - 1 } }],
    [
      'its zone failed while another task was starting',
      { acts: [{ kind: 'act', at: 1_300, what: 'a zone goes dark' }] },
    ],
    ['another task is waiting for capacity', { next: { state: 'pending' } }],
    ['its service was already degraded', { service: { replicas: 2 } }],
    ['its service was changed since', { later: { broken: true } }],
    ['its service allows the disruption', { service: { labels: { 'skep.drain': 'force' } } }],
    ['the spec forces drains', { overrides: { ...WEB, spec: { rollout: { onDrainTimeout: 'Force' } } } }],
  ])('does not blame the drain: %s', (_, one) => {
    expect(judged(one)).toEqual([]);
  });

  it('does not blame the drain if Docker may have scheduled the next task on a node that had just died', () => {
    const before = aWorld(WEB);
    runTask(before, 'web-1');
    memberIn(before, 'web-2').inTouch = false;
    const later = structuredClone(before);
    swarmIn(later).tasks = [];
    const end = { at: 9_000, declared: new Map(), statuses: new Map(), worlds: [later] };
    expect(INVARIANTS.S17(aTrace([anEffect('set-node', before, drain)], { end }))).toEqual([]);
    memberIn(before, 'web-2').inTouch = true;
    expect(INVARIANTS.S17(aTrace([anEffect('set-node', before, drain)], { end }))).toHaveLength(1);
  });

  it('does not blame a drain that could not have seen the current service spec', () => {
    const before = aWorld(WEB);
    runTask(before, 'web-1');
    const saw = structuredClone(before);
    first(swarmIn(saw).services).version -= 1;
    const end = structuredClone(before);
    swarmIn(end).tasks = [];
    const at = { at: 9_000, declared: new Map(), statuses: new Map(), worlds: [end] };
    const judge = (look: ReturnType<typeof aLook>) =>
      INVARIANTS.S17(aTrace([anEffect('set-node', before, drain, { look })], { end: at }));
    expect(judge(aLook(before))).toHaveLength(1);
    expect(judge(aLook(saw))).toEqual([]);
  });

  it.each<[string, Partial<WorldService>, readonly string[]]>([
    ['that skep excludes from it', { constraints: [`node.id!=${NODE}`], labels: { 'skep.drain.from': NODE } }, [ENDED]],
    ['that someone else excludes from it', { constraints: [`node.id!=${NODE}`] }, []],
    ['that may run there', {}, []],
  ])('checks a reactivated node that has a task of a service %s', (_, service, expected) => {
    const before = aWorld(WEB);
    runTask(before, 'web-1');
    Object.assign(first(swarmIn(before).services), service);
    memberIn(before, 'web-1').availability = 'pause';
    const back = (world: World) => void Object.assign(memberIn(world, 'web-1'), { availability: 'active' });
    expect(INVARIANTS.S17(aTrace([anEffect('set-node', before, back)])).map(({ why }) => why)).toEqual(expected);
  });
});
