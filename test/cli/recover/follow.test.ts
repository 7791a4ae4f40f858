import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { dialogOf } from '../../../src/cli/dialog.ts';
import { enqueueIntent } from '../../../src/controller/store/inbox.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import type { ClusterView } from '../../../src/model/observed.ts';
import type { Intent } from '../../../src/model/record.ts';
import { followIntent } from '../../../src/operations/recover/follow.ts';
import { anInfrastructure, aRecord } from '../../support/planner/builders.ts';
import { createCliHarness } from '../support/cli-context.ts';

it('an intent that moves from the inbox to the record during a poll is not treated as finished', async () => {
  const harness = await createCliHarness();
  const state = join(harness.dir, '.skep');
  const cluster = 'demo' as ClusterName;
  const intent: Intent = { id: 'i1', kind: 'recover', by: 'ann', at: 0, reason: null, until: null };
  await enqueueIntent(state, { cluster, intent });
  const seenWith = (intents: readonly Intent[]): ClusterView => ({
    record: aRecord({ intents }),
    infrastructure: anInfrastructure([]),
    swarm: { ok: true, value: null },
  });
  const looks = [
    // Read before it stood there; taken up right afterwards.
    async () => rm(join(state, 'intents/i1.json')).then(() => seenWith([])),
    async () => seenWith([intent]),
    async () => seenWith([]),
  ];
  const over: boolean[] = [];
  const opened = {
    name: cluster,
    paths: { specs: harness.dir, status: harness.dir, state },
    observe: () => looks.shift()?.() ?? Promise.reject(new Error('one look too many')),
  };
  const following = followIntent(
    opened,
    { id: 'i1', until: harness.clock.now() + 60_000 },
    (_, isOver) => {
      over.push(isOver);
      return isOver ? 'over' : null;
    },
    dialogOf(opened.paths, harness.context),
  );
  await harness.clock.step(2_000);
  expect(await following).toBe('over');
  expect(over).toEqual([false, false, true]);
});
