import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { followContainers } from '../support/engine/docker-events.ts';
import { containersOf, membersOf } from '../support/engine/docker-oracle.ts';
import { type RealEngine, SERVICE_IMAGE, startEngine } from '../support/engine/real-engine.ts';
import { createWorkspace, type Workspace } from '../support/real-cluster/controller-process.ts';
import { killing } from '../support/real-cluster/killing.ts';
import { localSpec } from '../support/real-cluster/local-spec.ts';

/** Every kind of effect of a life. */
const CREATING = [
  'write-record',
  'ensure-infrastructure',
  'grow-pool',
  'load-image',
  'init-swarm',
  'join',
  'promote',
  'set-node',
  'write-status',
];
const SCALING = ['remove-machine', 'remove-member'];
const DELETING = ['destroy-infrastructure', 'forget-record'];
/**
 * Where controllers die in the course of one life. After a death before an effect it comes again, and so does the point after it. `during` is
 * between the parts of an effect or between request and answer: often it has then taken place, and what is after it does not come.
 */
const POINTS = [['before', 'after'], ['during']] as const;
const LIVES = Number(process.env.SKEP_TEST_LIVES ?? 1);
/** More lives than any point needs; one that is still not hit then is never hit. */
const MAX_LIVES = 5;
/** Until a cluster is as declared, whoever died on the way. */
const LIMIT_MS = 600_000;

/** write-status has no part in between that could be seen: its file is replaced in one rename. forget-record is one request. */
const pointsOf = (kinds: readonly string[], point: string): string[] =>
  kinds
    .filter((kind) => point !== 'during' || (kind !== 'write-status' && kind !== 'forget-record'))
    .map((kind) => `${kind}:${point}`);

describe('a controller that is killed with kill -9', () => {
  let engine: RealEngine;
  let workspace: Workspace;
  const engineName = 'crash';

  beforeAll(async () => {
    engine = await startEngine(engineName);
  });
  beforeEach(async () => {
    workspace = await createWorkspace();
  });
  afterEach(() => workspace.remove());
  afterAll(() => engine?.down());

  it.each(POINTS.map((points) => ({ points, where: points.join(' and ') })))(
    `$where each side effect, ${LIVES} time(s): converges after every restart, without duplicates or leftovers`,
    async ({ points }) => {
      for (let round = 0; round < LIVES; round++) {
        const kinds = [...CREATING, ...SCALING, ...DELETING];
        const left = new Set(points.flatMap((point) => pointsOf(kinds, point)));
        // A step that runs beside another dies with it and is not hit itself: what is left is hit in the next life.
        for (let life = 0; left.size > 0; life++) {
          expect(life, `never hit: ${[...left].join(', ')}`).toBeLessThan(MAX_LIVES);
          await live(`c${round}${life}`, round * MAX_LIVES + life, left);
        }
      }
    },
    LIVES * 2_400_000,
  );

  async function live(cluster: string, subnet: number, left: Set<string>): Promise<void> {
    const file = `${cluster}.yaml`;
    const made = followContainers(engineName, cluster, 'create');
    const commit = (web: number): Promise<void> => {
      const overrides = { workers: { web }, local: { preloadImages: [SERVICE_IMAGE] } };
      return workspace.commit(file, localSpec(cluster, engine, subnet, overrides));
    };
    const ready = (nodes: number) => () =>
      workspace.until(
        cluster,
        `${nodes} nodes`,
        (f) => f.status.phase === 'Ready' && f.status.nodes.length === nodes,
        LIMIT_MS,
      );
    const until = (done: () => Promise<unknown>): Promise<void> => killing(workspace, engine, left, done);

    await commit(2);
    await until(ready(5));
    const manager = (await containersOf(engine, cluster))[0] ?? '';
    const swarm = await engine.inNode(manager, 'info', '-f', '{{.Swarm.Cluster.ID}}');
    await commit(1);
    await until(ready(4));
    expect((await membersOf(engine, manager)).map((m) => m.hostname)).toEqual(await containersOf(engine, cluster));
    expect(await engine.inNode(manager, 'info', '-f', '{{.Swarm.Cluster.ID}}')).toBe(swarm);
    await workspace.uncommit(file);
    await until(() => workspace.untilPhase(cluster, 'Deleted', LIMIT_MS));
    expect(await engine.labelled(`skep.cluster=${cluster}`)).toEqual([]);
    expect(await made.stop()).toHaveLength(5);
  }
});
