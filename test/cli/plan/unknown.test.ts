import { describe, expect, it } from 'vitest';
import { planListSchema } from '../../../src/model/status/plan-list.ts';
import { summaryOf } from '../../../src/model/status/summary.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import { aSpec, type SpecOptions } from '../../support/planner/builders.ts';
import { createSimulatedController } from '../../support/planner/simulated-controller.ts';
import { createCliHarness } from '../support/cli-context.ts';
import { put } from '../support/status-builder.ts';

const onVersion = (version: string): SpecOptions => ({
  workers: { web: 2 },
  spec: { engine: { version }, simulated: { bootTime: '1m' } },
});

async function cluster(options: SpecOptions, over = (world: Provider) => world) {
  const sim = createSimulatedController(1, { over });
  sim.declare(options);
  await sim.keep(600_000);
  async function plan(next: SpecOptions, ...flags: string[]) {
    const harness = await createCliHarness({
      clock: sim.clock,
      provider: async () => ({ ...sim.provider, close: async () => {} }),
    });
    await put(harness.dir, 'clusters/demo.yaml', aSpec(next));
    await put(harness.dir, 'status/demo.json', sim.status());
    const code = await harness.run('plan', ...flags);
    return { code, text: harness.stdout.text().replace(/\s+/g, ' ') };
  }
  return { sim, plan };
}

describe('a plan', () => {
  it('names the wait and the remaining nodes while a surge node boots, without totals or a scale-down', async () => {
    const { sim, plan } = await cluster(onVersion('28.5.2'));
    const outdated = (await sim.world()).machines.map(({ id }) => id).sort();
    sim.declare(onVersion('29.7.2'));
    for (let pass = 0; pass < 6; pass++) await sim.pass();
    const booting = (await sim.world()).machines.find(({ state }) => state === 'booting');
    expect(booting).toBeDefined();
    for (const flags of [[], ['-o', 'markdown'], ['--observed', 'status']]) {
      const { code, text } = await plan(onVersion('29.7.2'), '--detailed-exitcode', ...flags);
      expect(code).toBe(3);
      expect(text).toMatch(/lan: unknown, because the forecast stops at a wait/);
      expect(text).toContain(booting?.id);
      expect(text).toContain(`3 nodes still to replace or upgrade: ${outdated[0]}`);
      expect(text).not.toMatch(/0 to |→ \d nodes/);
    }
    const { plans } = planListSchema.parse(JSON.parse((await plan(onVersion('29.7.2'), '-o', 'json')).text));
    expect(plans).toMatchObject([{ isCut: true, stop: { remainingNodes: outdated } }]);
  });

  it('does not say that everything is as declared after an upgrade that changed no engine', async () => {
    const withOldEngines = (world: Provider): Provider => ({
      ...world,
      infrastructure: {
        ...world.infrastructure,
        async observe(...request) {
          const result = await world.infrastructure.observe(...request);
          if (!result.ok) return result;
          const machines = result.value.machines.map((machine) => ({
            ...machine,
            engine: machine.engine && { ...machine.engine, version: '27.5.1' },
          }));
          return { ok: true, value: { ...result.value, machines } };
        },
      },
    });
    const { sim, plan } = await cluster(onVersion('28.5.2'), withOldEngines);
    const { status } = sim.status();
    expect(status.notices).toMatchObject([{ kind: 'OtherEngine' }]);
    expect(status.because).toContain('runs 27.5.1');
    const mismatch = { status: 'True', reason: 'AsDeclared', message: expect.stringContaining('runs 27.5.1') };
    expect(status.conditions).toMatchObject([mismatch, { status: 'True', reason: 'Accepted' }, mismatch]);
    const notices = [...(status.notices ?? []), { kind: 'DiskLow', what: 'its disk is full', cure: '' } as const];
    expect(summaryOf({ ...status, notices })).toBe('its disk is full.');
    const { code, text } = await plan(onVersion('28.5.2'), '--detailed-exitcode');
    expect([code, text]).toEqual([0, expect.stringContaining('runs 27.5.1')]);
    expect(text).not.toMatch(/as declared/i);
    const markdown = await plan(onVersion('28.5.2'), '-o', 'markdown');
    expect.soft(markdown.text).toMatch(/^### skep plan: nothing to do now, but the actual state differs/);
    const json = await plan(onVersion('28.5.2'), '-o', 'json');
    expect(JSON.parse(json.text).plans).toMatchObject([{ deviations: [expect.stringContaining('runs 27.5.1')] }]);
  });

  it('does not repeat a change that the last reconciliation has recorded', async () => {
    const { sim, plan } = await cluster({ spec: { deletionPolicy: 'Delete' } });
    const next = { spec: { deletionPolicy: 'Confirm' } };
    sim.declare(next);
    expect((await sim.pass()).nextMs).toBeNull();
    const { code, text } = await plan(next, '--observed', 'status', '--detailed-exitcode');
    expect([code, text]).toEqual([0, expect.not.stringContaining('deletionPolicy')]);
  });

  it.each([
    ['29.2.0', 2],
    ['29.7.2', 0],
  ])('by an older skep than the controller exits for Docker %s with %i', async (version, code) => {
    const { sim } = await cluster(onVersion('28.5.2'));
    const harness = await createCliHarness({ version: '0.0.1' });
    await put(harness.dir, 'clusters/demo.yaml', aSpec(onVersion(version)));
    await put(harness.dir, 'status/demo.json', sim.status());
    expect(await harness.run('plan', '--observed', 'status')).toBe(code);
    expect(harness.stdout.text()).toContain('NewerWriter');
  });

  it('finds no change in an engine configuration whose values the status hides', async () => {
    const options = { spec: { engine: { config: { 'log-driver': 'local' } } } };
    const { plan } = await cluster(options);
    expect((await plan(options, '--observed', 'status')).text).toContain('No changes: everything is as declared.');
  });

  it.each([
    ['Failed', 'not compared: stack shop'],
    ['Healthy', 'No changes: everything is as declared.'],
  ])('relies on the controller for a released stack that is %s', async (state, expected) => {
    const { sim } = await cluster({});
    const spec = aSpec({
      spec: { stacks: [{ name: 'shop', format: 'Compose', released: true, compose: ['a.yaml'] }] },
    });
    const file = sim.status();
    const observation = file.status.observation as { record: { value: object } };
    const record = { ok: true, value: { ...observation.record.value, spec } };
    const stack = { name: 'shop', state, because: '', running: 1, declared: 1, hash: 'h', commit: null, since: '' };
    const status = { ...file.status, stacks: [stack], observation: { ...observation, record } };
    const harness = await createCliHarness();
    await put(harness.dir, 'clusters/demo.yaml', spec);
    await put(harness.dir, 'status/demo.json', { ...file, status });
    expect(await harness.run('plan', '--observed', 'status', '--detailed-exitcode')).toBe(0);
    expect(harness.stdout.text()).toContain(expected);
  });

  it('gives no definite totals if the entry of a released stack has changed', async () => {
    const { plan } = await cluster({});
    const stacks = [{ name: 'shop', format: 'Compose', released: true, compose: ['a.yaml'] }];
    const { code, text } = await plan({ spec: { stacks } });
    expect([code, text]).toEqual([0, expect.stringContaining('its release is not available here')]);
    expect(text).toContain('Plan: at least 1 to change (not everything could be compared).');
  });

  it('from a status does not mention CloudFormation for a cluster that is not on AWS', async () => {
    const { plan } = await cluster(onVersion('28.5.2'));
    const { text } = await plan(onVersion('29.7.2'), '--observed', 'status');
    expect(text).toContain("not compared: the provider's infrastructure, such as the engines of existing servers.");
  });

  it.each(['text', 'markdown'])('says in %s that a retained cluster is no longer managed', async (output) => {
    const { sim } = await cluster({ spec: { deletionPolicy: 'Retain' } });
    const harness = await createCliHarness();
    await put(harness.dir, 'clusters/README.md', '');
    await put(harness.dir, 'status/demo.json', sim.status());
    expect(await harness.run('plan', '--observed', 'status', '--detailed-exitcode', '-o', output)).toBe(0);
    expect(harness.stdout.text()).not.toMatch(/as declared/i);
    expect(harness.stdout.text()).toContain('Retain');
  });

  describe('from a status that hides several values', () => {
    const withSecrets = (token: string, apiKey: string, spec: object = {}): SpecOptions => ({
      spec: { engine: { config: { token } }, cloud: { program: 'x', machine: { apiKey } }, ...spec },
    });

    it('names only the visible change if they are unchanged, and otherwise each field that may have changed', async () => {
      const { sim, plan } = await cluster(withSecrets('hunter2', 'hunter2'));
      expect(JSON.stringify(sim.status())).not.toContain('hunter2');
      const paused = await plan(withSecrets('hunter2', 'hunter2', { paused: true }), '--observed', 'status');
      expect(paused.text).toMatch(/Spec changes: ~ spec.paused false → true \? not compared: the provider/);
      const rotated = await plan(withSecrets('hunter2', 'hunter3'), '--observed', 'status');
      expect(rotated.text).toContain('~ spec.cloud.machine.apiKey may have changed (not shown)');
      expect(rotated.text).not.toMatch(/hunter|another machine spec/);
    });

    it('finds no outdated machine in a cluster whose spec was removed', async () => {
      const { sim } = await cluster(withSecrets('a', 'b', { deletionPolicy: 'Confirm' }));
      const harness = await createCliHarness();
      await put(harness.dir, 'clusters/other.yaml', aSpec({ name: 'other' }));
      await put(harness.dir, 'status/demo.json', sim.status());
      expect(await harness.run('plan', '--observed', 'status')).toBe(0);
      expect(harness.stdout.text()).toContain('spec removed');
      expect(harness.stdout.text()).not.toContain('another machine spec');
    });
  });
});
