import { expect, it } from 'vitest';
import type { HeldChange } from '../../../../src/model/observed.ts';
import type { Intent } from '../../../../src/model/record.ts';
import type { Provider } from '../../../../src/providers/provider.ts';
import { createSimulatedController } from '../../../support/planner/simulated-controller.ts';

/** A Ready cluster whose change of the infrastructure is held, as it looks to everybody; `asked`: what `ensure` was given. */
async function heldWorld(...first: HeldChange[]) {
  let held: readonly HeldChange[] = [];
  let others: readonly string[] = [];
  let underWay: string | undefined;
  const asked: (readonly string[])[] = [];
  const over = ({ infrastructure, ...world }: Provider): Provider => ({
    ...world,
    infrastructure: {
      ...infrastructure,
      async observe(ref, signal) {
        const look = await infrastructure.observe(ref, signal);
        const differences = [...held.flatMap((change) => change.differences), ...others];
        if (!look.ok || (differences.length === 0 && !underWay)) return look;
        const { shared } = look.value;
        const seen = { ...shared, state: 'partial', differences, held, ...(underWay && { underWay }) } as const;
        return { ok: true, value: { ...look.value, shared: seen } };
      },
      async ensure(ref, options, signal) {
        asked.push(options.confirmed ?? []);
        return infrastructure.ensure(ref, options, signal);
      },
    },
  });
  const sim = createSimulatedController(1, { over });
  sim.declare({ workers: { web: 1 } });
  await sim.keep();
  asked.length = 0;
  held = first;
  return {
    ...sim,
    asked,
    world(next: { held?: readonly HeldChange[]; others?: readonly string[]; underWay?: string }) {
      held = next.held ?? [];
      others = next.others ?? [];
      underWay = next.underWay;
    },
    confirm: (change: string) => void sim.intents.push(anIntent(change)),
    async words(): Promise<readonly Intent[]> {
      const record = await sim.provider.records.read(sim.cluster, new AbortController().signal);
      return record.ok && record.value ? record.value.intents : [];
    },
  };
}
const anIntent = (change: string): Intent => ({
  ...{ id: `intent-${change}`, kind: 'confirm-change', by: 'ann', at: 1, reason: null, until: null, change },
});
const change = (digest: string): HeldChange => ({
  digest,
  what: 'change the stack skep-demo-Base',
  why: 'it would replace Vpc (AWS::EC2::VPC), by its CidrBlock: this loses the machines in it',
  differences: [`parameter Cidr is another (${digest})`],
});
const holds = (at: Awaited<ReturnType<typeof heldWorld>>) => at.status().status.holds.map((hold) => hold.change);

it('a destructive change is held, and no infrastructure update is requested', async () => {
  const at = await heldWorld(change('a1'));
  await at.pass();
  expect(at.status().status).toMatchObject({
    phase: 'Held',
    holds: [
      {
        reason: 'ReplacementHeld',
        what: 'change the stack skep-demo-Base',
        why: 'it would replace Vpc (AWS::EC2::VPC), by its CidrBlock: this loses the machines in it',
        release: 'revert the change; or accept the loss of what it replaces or deletes: skep confirm demo --change a1',
        nextSteps: [
          { text: 'revert the change' },
          expect.objectContaining({ command: 'skep confirm demo --change a1', losesData: true }),
        ],
        change: 'a1',
      },
    ],
  });
  expect(at.asked).toEqual([]);
});

it('a confirmation allows only its own change, is retained while that runs, and then expires', async () => {
  const at = await heldWorld(change('a1'), change('b2'));
  at.confirm('a1');
  await at.pass();
  expect([at.asked, holds(at)]).toEqual([[['a1']], ['b2']]);
  at.world({ held: [change('b2')], underWay: 'skep-demo-Base is UPDATE_IN_PROGRESS' });
  await at.pass();
  expect(await at.words()).toMatchObject([{ change: 'a1' }]);
  at.world({ held: [change('b2')] });
  await at.pass();
  expect([await at.words(), holds(at)]).toEqual([[], ['b2']]);
  // The same once more is another change set, and has another digest; should it have this one it is asked about all the same.
  at.world({ held: [change('a1')] });
  await at.pass();
  expect([at.asked.length, holds(at)]).toEqual([1, ['a1']]);
});

it('a confirmation for a different change is ignored', async () => {
  const at = await heldWorld(change('a1'));
  at.confirm('a0');
  await at.pass();
  expect([at.asked, holds(at), await at.words()]).toEqual([[], ['a1'], []]);
});

it('other differences are corrected while a change is held', async () => {
  const at = await heldWorld();
  at.world({ held: [change('a1')], others: ['AZRebalance not suspended'] });
  await at.pass();
  expect([at.asked, holds(at)]).toEqual([[[]], ['a1']]);
});

it('confirming a change does not confirm a deletion, or vice versa', async () => {
  const at = await heldWorld(change('a1'));
  const deletion: Intent = { ...anIntent('a1'), kind: 'confirm' };
  at.intents.push(deletion);
  await at.pass();
  expect([at.asked, holds(at)]).toEqual([[], ['a1']]);
  at.declare({ workers: { web: 1 }, spec: { deletionPolicy: 'Confirm' } });
  at.world({});
  await at.keep();
  at.confirm('a1');
  at.say({ kind: 'absent', absence: { firstMissedAt: 1, settled: true, settlesAt: null, suspicion: null } });
  await at.pass();
  expect(at.status().status.holds.map(({ reason }) => reason)).toEqual(['DeletionHeld']);
});
