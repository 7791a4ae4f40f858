import { expect, it } from 'vitest';
import { seededRandom } from '../../../src/base/random.ts';
import { diceOf } from '../../../src/simulation/dice.ts';
import type { ScenarioResult } from '../../../src/simulation/run-schedule.ts';
import type { EventKind, Scenario } from '../../../src/simulation/scenario.ts';
import { reconcileEntriesOf } from '../../../src/simulation/trace.ts';
import { startsFromInit } from '../search/hosts/draw-fleet.ts';
import { drawDataIncident } from '../search/operator/data-incidents.ts';
import { generateOperatorScenario } from '../search/operator/generate-schedule.ts';
import { checkScenario } from '../search/run-schedule.ts';

/** The first drawn schedule with this incident, without everything that is not needed for it. */
function storyWith(kind: EventKind['kind'], needs: readonly EventKind['kind'][] = []): Scenario {
  for (let seed = 1; seed < 500; seed += 1) {
    if (startsFromInit(seed)) continue;
    const story = generateOperatorScenario(seed);
    if (!story.events.some(({ what }) => what.kind === kind)) continue;
    if (story.peoplesSwarm || story.hosts?.some(({ of }) => of !== undefined)) continue;
    return { ...story, events: story.events.filter(({ what }) => what.kind === kind || needs.includes(what.kind)) };
  }
  throw new Error(`no schedule has ${kind}`);
}

const phaseIn = ({ trace: { end } }: ScenarioResult): string | undefined =>
  [...(end?.statuses.values() ?? [])][0]?.status.phase;

it.each([
  ['', null],
  [' while a manager was unreachable', { kind: 'outage', roll: 0, role: 'manager', ms: 600_000 } as const],
])('the operator regains control of the cluster after its directory moved%s', async (_, outage) => {
  const story = storyWith('move-folder');
  const silence = outage ? story.events.map(({ at }) => ({ at: at - 2_000, what: { cluster: 0, ...outage } })) : [];
  const ran = await checkScenario({ ...story, events: [...silence, ...story.events] });
  expect(ran.broken).toEqual([]);
  expect(ran.trace.entries).toContainEqual(
    expect.objectContaining({ kind: 'followed', command: 'skep run --owner ours', refusal: null }),
  );
  expect(phaseIn(ran)).toBe('Ready');
});

it('a form opened before the spec was removed does nothing that it did not list', async () => {
  const story = storyWith('old-form', ['pause-intent', 'delete-file']);
  const pausedAt = story.events.find(({ what }) => what.kind === 'pause-intent')?.at ?? 0;
  const cluster = 0;
  const ran = await checkScenario({
    ...story,
    events: [
      { at: pausedAt, what: { cluster, kind: 'pause-intent', undoMs: null } },
      { at: pausedAt + 5_000, what: { cluster, kind: 'old-form', button: 'resume', ms: 30_000 } },
      { at: pausedAt + 10_000, what: { cluster, kind: 'delete-file', undoMs: 60_000 } },
    ],
    operator: { at: 'terminal', everyMs: 600_000 },
  });
  expect(ran.broken).toEqual([]);
  expect(ran.trace.entries).toContainEqual(
    expect.objectContaining({ kind: 'act', what: expect.stringContaining('leaves it open') }),
  );
  expect(ran.trace.entries.filter(({ kind }) => kind === 'old-form')).toEqual([]);
});

it('servers declared lost that return with the old swarm leave it and rejoin', async () => {
  const drawn = storyWith('recover', ['outage', 'adopt']);
  const ran = await checkScenario({ ...drawn, operator: { at: 'terminal', everyMs: 3_600_000 } });
  expect(ran.broken).toEqual([]);
  const looks = ran.trace.entries.filter((entry) => entry.kind === 'look');
  const seen = looks.flatMap(({ observed: { infrastructure: seen } }) => (seen.ok ? (seen.value.returned ?? []) : []));
  expect(seen).toContainEqual(expect.objectContaining({ as: 'member' }));
  expect(phaseIn(ran)).toBe('Ready');
});

it.each(['empty', 'elsewhere'] as const)(
  'no machine is lost when a cloud temporarily omits its machines: %s',
  async (how) => {
    const story = storyWith('cloud');
    const at = story.quietAt;
    const ran = await checkScenario({
      ...story,
      events: [{ at, what: { cluster: 0, kind: 'cloud', how, roll: 0, ms: 300_000 } }],
      quietAt: at + 360_000,
      operator: { at: 'terminal', everyMs: 20_000 },
    });
    expect(ran.broken).toEqual([]);
    const looks = reconcileEntriesOf(ran.trace).filter((look) => look.at >= at);
    expect(looks.flatMap(({ plan }) => plan.holds.map(({ reason }) => reason))).toContain('StackNeedsHuman');
    expect(ran.trace.entries).toContainEqual(
      expect.objectContaining({ kind: 'followed', command: 'skep retry alpha --deleted-machines', refusal: null }),
    );
    const steps = looks.flatMap(({ plan }) => plan.batch.map(({ kind }) => kind));
    expect(steps.filter((kind) => kind !== 'write-record' && kind !== 'ensure-infrastructure')).toEqual([]);
    expect(phaseIn(ran)).toBe('Ready');
  },
);

it.each([
  ['terminal', /^skep retry alpha --stack /],
  ['page', /^the button .*\/retry\?change=stack/],
] as const)('a permanently stopped service runs again after the operator follows the %s', async (at, command) => {
  // The operator would retry a service without an image forever.
  const story = JSON.stringify(storyWith('end-tasks')).replaceAll('.unseen.yaml', '.frail.yaml');
  const ran = await checkScenario({ ...(JSON.parse(story) as Scenario), operator: { at, everyMs: 20_000 } });
  expect(ran.broken).toEqual([]);
  expect(ran.trace.entries).toContainEqual(
    expect.objectContaining({
      kind: 'followed',
      command: expect.stringMatching(command),
      refusal: null,
    }),
  );
  expect(phaseIn(ran)).toBe('Ready');
});

it.each([
  ['new machines', /^skep move alpha shop_/],
  ['lost node', /^skep restore alpha --lost-node /],
  ['rebuilt swarm', /^skep restore alpha shop_\w+$/],
  ['unsent image', /^skep deploy alpha --name site$/],
] as const)('the advice after this incident leads to a healthy cluster: %s', async (incident, command) => {
  const ran = await checkScenario(drawDataIncident(1, diceOf(seededRandom(1)), incident));
  expect(ran.broken).toEqual([]);
  const followed = ran.trace.entries.filter(({ kind }) => kind === 'followed');
  expect(followed).toContainEqual(expect.objectContaining({ command: expect.stringMatching(command), refusal: null }));
  const [file] = ran.trace.end?.statuses.values() ?? [];
  expect(file?.status.conditions.find(({ type }) => type === 'Healthy')).toMatchObject({ status: 'True' });
});
