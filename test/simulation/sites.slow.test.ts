import { expect, it } from 'vitest';
import type { ClusterStatus } from '../../src/model/status/status.ts';
import type { Scenario } from '../../src/simulation/scenario.ts';
import { siteStatusIn } from '../../src/simulation/stacks/site.ts';
import { reconcileEntriesOf, type Trace } from '../../src/simulation/trace.ts';
import type { Written } from './search/draw-spec.ts';
import { withSpec } from './search/drawn-documents.ts';
import { checkScenario } from './search/run-schedule.ts';
import { generateStackScenario } from './search/stacks/generate-schedule.ts';

/** The schedules of the search for stacks, in which version 2 of shop_web is healthy for Docker and broken for clients. */

const SEEDS = Number(process.env.SKEP_TEST_SITE_SEEDS ?? 12);
const SITE = new URL('http://alpha.test/shop_web/2');

function withSite(text: string): string {
  const document: Written = JSON.parse(text);
  const stacks = (document.spec.stacks ?? []).map((stack) => {
    if (stack.name !== 'shop') return stack;
    const compose = stack.compose.map((name) => name.replace(/^(web\.[12])\.\w+/, '$1.plain'));
    return { ...stack, compose, httpChecks: [{ url: SITE.href }], onFailure: 'Rollback' as const, watch: '2m' };
  });
  return JSON.stringify(withSpec(document, { stacks }));
}

function scenarioOf(seed: number): Scenario {
  const { files, events, quietAt, ...rest } = generateStackScenario(seed);
  return {
    ...rest,
    files: { 'alpha.yaml': withSite(files['alpha.yaml'] ?? '') },
    events: events.map(({ at, what }) => ({
      at,
      what: what.kind === 'edit' ? { ...what, text: withSite(what.text) } : what,
    })),
    // A run ends as soon as the stack is healthy for Docker.
    quietAt: quietAt + 90_000,
  };
}

/** The images of shop_web whose deployment a check has failed. */
const blamedImagesIn = (trace: Trace): readonly (string | undefined)[] =>
  reconcileEntriesOf(trace).flatMap(({ plan, observed }) => {
    const { deployment } = plan.stacks?.find(({ name }) => name === 'shop') ?? {};
    const files = observed.stacks?.find(({ name }) => name === 'shop')?.desired;
    if (!files?.ok || files.value.hash !== deployment?.hash) return [];
    if (!deployment.services?.some(({ failure }) => failure === 'CheckFailed')) return [];
    return [files.value.services.find(({ name }) => name === 'shop_web')?.image];
  });

it('never ends with a broken site that is reported as healthy, and blames only the broken release', async () => {
  let blamed = 0;
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const { trace, broken } = await checkScenario(scenarioOf(seed));
    // S38 does not know that this release is a fault.
    expect(
      broken.filter(({ invariant }) => invariant !== 'S38'),
      `seed ${seed}`,
    ).toEqual([]);
    const images = blamedImagesIn(trace);
    expect(
      images.filter((image) => image !== 'web:2'),
      `seed ${seed}`,
    ).toEqual([]);
    blamed += Math.sign(images.length);
    const [world = null] = trace.end?.worlds ?? [];
    const status: ClusterStatus | undefined = world ? trace.end?.statuses.get(world.cluster)?.status : undefined;
    if (status?.httpChecks && siteStatusIn(world, SITE) === 500)
      expect(status.conditions.find(({ type }) => type === 'Healthy')?.status, `seed ${seed}`).not.toBe('True');
  }
  console.log(`${blamed} of ${SEEDS} schedules had a release that its check failed`);
  expect(blamed).toBeGreaterThan(0);
});
