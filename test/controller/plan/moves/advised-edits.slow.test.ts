import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { SKEP } from '../../../../src/model/commands.ts';
import { withPinnedNode } from '../../../../src/model/policy/pinned-node.ts';
import { createCliHarness } from '../../../cli/support/cli-context.ts';
import { put } from '../../../cli/support/status-builder.ts';
import { aSituation, type Situation, withMachine } from '../../../support/planner/worlds.ts';
import { runAdvice } from '../../../support/run-advice.ts';
import { BACKUPS, decide, W1, withDatabase, withSwarm } from './move-world.ts';

const M1 = 'demo-managers-0001';
const outdated = (world: Situation, ...ids: readonly string[]) =>
  ids.reduce((changed, id) => withMachine(changed, id, { hash: 'v1:old' }), world);

it.each([
  [M1, 'spec.managers.count', 3, undefined],
  [W1, 'spec.workers.web.count', 2, undefined],
  [W1, 'spec.rollout.moveData', true, {}],
  [W1, 'spec.workers.web.rollout.moveData', true, { moveData: false }],
])('the edit that the hold on %s advises launches a node: %s', async (node, field, value, rollout) => {
  const stacks = rollout && [{ name: 'shop', compose: ['shop.yaml'] }];
  const workers = [{ name: 'web', count: node === W1 ? 1 : 0, ...(rollout && { rollout }) }];
  const first = { provider: 'simulated', managers: { count: 1 }, workers, stacks, ...BACKUPS };
  function worldWith(spec: Record<string, unknown>): Situation {
    const cluster = aSituation({ managers: 1, web: workers[0]?.count ?? 0 }, { spec });
    return outdated(
      withDatabase(cluster, node, { constraints: [`node.role==${node === W1 ? 'worker' : 'manager'}`] }),
      node,
    );
  }
  const { dir, run } = await createCliHarness();
  await put(
    dir,
    'clusters/demo.yaml',
    stringify({ apiVersion: 'skep/v1alpha1', kind: 'ClusterSpec', metadata: { name: 'demo' }, spec: first }),
  );
  const advice = decide(worldWith(first)).holds[0]?.nextSteps ?? [];
  expect(await runAdvice(advice, SKEP.update('demo', field, value), (line) => run(...line.split(' ').slice(1)))).toBe(
    0,
  );
  const { spec } = parse(await readFile(join(dir, 'clusters/demo.yaml'), 'utf8'));
  // A rollout first pins the service, and each write of the record defers the launch.
  const edited = worldWith(spec);
  const services = edited.swarm.services.map((service) => ({ ...service, ...withPinnedNode(service, node) }));
  const world = rollout ? withSwarm(edited, { services }) : edited;
  expect(decide(decide(decide(world).next).next).steps).toMatchObject([{ kind: 'grow-pool' }]);
});
