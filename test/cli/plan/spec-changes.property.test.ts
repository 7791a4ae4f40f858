import fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { ok } from '../../../src/base/result.ts';
import { planCluster } from '../../../src/controller/plan/plan-cluster.ts';
import { reconcile } from '../../../src/controller/reconcile.ts';
import { parseFile } from '../../../src/model/cluster-spec/parse.ts';
import { type ClusterSpec, clusterSpecSchema } from '../../../src/model/cluster-spec/schema.ts';
import { expand } from '../../../src/model/desired.ts';
import { isSameJson } from '../../../src/model/same-json.ts';
import { planListSchema } from '../../../src/model/status/plan-list.ts';
import type { StatusFile } from '../../../src/model/status/status.ts';
import { createTableRecords } from '../../../src/providers/aws/table/records.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import { providerOn, refOf, settle, startAws } from '../../support/aws/aws-provider.ts';
import { startRegion } from '../../support/aws/region.ts';
import { SOURCE } from '../../support/planner/builders.ts';
import { createSimulatedController } from '../../support/planner/simulated-controller.ts';
import { createCliHarness } from '../support/cli-context.ts';
import { put } from '../support/status-builder.ts';

const SECRET = 'hunter2';
const ENGINE = { version: '28.5.2', config: { 'log-opts': { 'splunk-token': `${SECRET}-old` } } };
/** A field gets one of these values that the parser accepts for it. */
const VALUES: readonly unknown[] = [
  ...[true, false, null, 0, 1, 3, 25, 4790],
  ...['7m', '2h', '50%', '29.7.2', '29.2.0', '20.10.24', 'Europe/Paris', 'Retain', 'Drain', 'Discard', 'local'],
  ...['10.77.0.0/16', 'eu-west-3', 't3.large', 'gp2', 'ami-0123456789abcdef0', 'arn:aws:iam::123456789012:role/other'],
  ...[['10.210.0.0/16'], ['a', 'b'], ['8080:80'], [{ port: 5432, from: ['0.0.0.0/0'] }], { tier: 'db' }],
];
const SECRET_VALUES: readonly unknown[] = [
  SECRET,
  `#!/bin/sh\necho ${SECRET}\n`,
  `https://example.com/a?sig=${SECRET}`,
];
const isSecretField = (field: string): boolean => /splunk-token|userData|externalId|agent\.source/.test(field);

/** The paths of all scalars, and of all lists and maps that have no fields of their own. A name identifies its entry. */
function fieldsOf(value: unknown, path: string): readonly string[] {
  const parts = typeof value === 'object' && value !== null ? Object.entries(value) : [];
  const named = Array.isArray(value) ? value.flatMap((item) => (item.name ? [[item.name, item] as const] : [])) : parts;
  if (named.length === 0) return [path];
  return named.filter(([key]) => key !== 'name').flatMap(([key, part]) => fieldsOf(part, `${path}.${key}`));
}

/** Null if the change makes no difference, or the spec invalid. */
function withField(spec: ClusterSpec, field: string, value: unknown): ClusterSpec | null {
  const changed = structuredClone(spec);
  const keys = field.split('.');
  const last = keys.pop() ?? '';
  const childOf = (parent: object, key: string): object =>
    Array.isArray(parent) ? parent.find(({ name }) => name === key) : Reflect.get(parent, key);
  Reflect.set(keys.reduce(childOf, changed), last, value);
  if (!clusterSpecSchema.safeParse(changed).success) return null;
  const parsed = parseFile(SOURCE.path, JSON.stringify(changed)).documents[0]?.spec;
  return parsed && !isSameJson(parsed, spec) ? parsed : null;
}

interface Cluster {
  readonly spec: ClusterSpec;
  readonly sim: ReturnType<typeof createSimulatedController>;
}

async function simulatedCluster(): Promise<Cluster> {
  const sim = createSimulatedController();
  const { spec } = sim.declare({ workers: { web: 1 }, spec: { engine: ENGINE } });
  await sim.keep();
  return { spec, sim };
}

/** Its stacks are on the emulator. Its instances are only names, so it has no swarm. */
async function awsCluster(): Promise<Cluster> {
  const aws = await startAws(startRegion);
  onTestFinished(() => aws.end());
  const subject = providerOn(aws);
  const parts = {
    kind: 'aws',
    infrastructure: subject.infrastructure,
    records: createTableRecords(subject.table, 'me'),
    swarm: { observe: async () => ok(null) },
  };
  const sim = createSimulatedController(1, { over: () => parts as unknown as Provider });
  const ref = refOf(sim.cluster);
  const spec = clusterSpecSchema.parse({ ...ref.spec, spec: { ...ref.spec.spec, engine: ENGINE } });
  sim.say({ kind: 'document', desired: expand(spec, SOURCE) });
  await reconcile(sim.cluster, { ...sim.ports, clock: systemClock });
  await settle(subject, { ...ref, spec });
  return { spec, sim };
}

/** The status that the controller writes for a spec. No step is executed, so the cluster stays as it is. */
async function statusFor({ sim }: Cluster, spec: ClusterSpec): Promise<StatusFile> {
  const written: StatusFile[] = [];
  sim.say({ kind: 'document', desired: expand(spec, SOURCE) });
  const statuses = {
    read: sim.ports.statuses.read,
    write: async (_: string, file: StatusFile) => void written.push(file),
  };
  const plan: typeof planCluster = (...input) => ({ ...planCluster(...input), batch: [] });
  await reconcile(sim.cluster, { ...sim.ports, statuses, clock: systemClock }, { plan, forecast: () => null });
  return written.at(-1) ?? sim.status();
}

describe.each([
  ['the simulated provider', simulatedCluster, 'spec.provider'],
  ['the AWS emulator', awsCluster, 'spec.aws.network.cidr'],
])('a plan on %s', (_, create, immutableField) => {
  it('names the one field that changed, shows no secret, and fails exactly when the controller refuses', async () => {
    const cluster = await create();
    const { spec, sim } = cluster;
    expect(parseFile(SOURCE.path, JSON.stringify(spec)).documents).toMatchObject([{ errors: [] }]);
    // Another provider knows nothing of this cluster.
    const other = createSimulatedController().provider;
    const harness = await createCliHarness({
      provider: async (kind) => ({ ...(kind === spec.spec.provider ? sim.provider : other), close: async () => {} }),
    });
    await put(harness.dir, 'status/demo.json', await statusFor(cluster, spec));
    async function plan(...flags: string[]) {
      const start = harness.stdout.text().length;
      const code = await harness.run('plan', ...flags);
      return { code, text: harness.stdout.text().slice(start) };
    }

    const refusals = new Set<boolean>();
    async function check(field: string, values: readonly unknown[], output: string): Promise<void> {
      const candidates = isSecretField(field) ? SECRET_VALUES : values;
      const changed = candidates.reduce<ClusterSpec | null>(
        (found, value) => found ?? withField(spec, field, value),
        null,
      );
      fc.pre(changed !== null);
      await put(harness.dir, 'clusters/demo.yaml', JSON.stringify(changed));
      const { conditions } = (await statusFor(cluster, changed as ClusterSpec)).status;
      const isRefused = conditions.some(({ type, status }) => type === 'SpecValid' && status === 'False');
      refusals.add(isRefused);
      for (const flags of [[], ['--observed', 'status']]) {
        const isSaved = flags.length > 0;
        const { code, text } = await plan(...flags, '-o', output);
        expect(code, text).toBe(isRefused ? 2 : 0);
        // A status has no values of the engine's configuration, so only that field can be named.
        const named = isSaved ? field.replace(/(engine\.config).*/, '$1') : field;
        if (output === 'json') {
          const [{ specChanges = [] } = {}] = planListSchema.parse(JSON.parse(text)).plans;
          expect(specChanges).not.toEqual([]);
          for (const { subject } of specChanges) expect(`${subject}.`).toContain(`${named}.`);
        } else expect(text).toMatch(new RegExp(`Spec changes:\\s+(\`\`\`diff\\s)?[-+~] ${named}`));
        if (isSaved) expect(text).toContain("the provider's infrastructure");
      }
      expect(harness.stdout.text() + harness.stderr.text()).not.toContain(SECRET);
      expect(harness.stdout.text()).not.toMatch(/parameter (EngineConfig|UserData\w+) is/);
    }

    const fields = [...fieldsOf(spec.spec, 'spec'), ...fieldsOf(spec.metadata, 'metadata')];
    const values = fc.shuffledSubarray([...VALUES], { minLength: VALUES.length });
    await fc.assert(
      fc.asyncProperty(fc.constantFrom(...fields), values, fc.constantFrom('text', 'markdown', 'json'), check),
      {
        numRuns: process.env.SKEP_TEST_LONG ? 400 : 30,
        endOnFailure: true,
        examples: [
          [immutableField, ['local', '10.77.0.0/16'], 'text'],
          ['spec.engine.version', ['29.2.0'], 'markdown'],
          ['spec.engine.config.log-opts.splunk-token', [], 'json'],
        ],
      },
    );
    expect(refusals).toEqual(new Set([true, false]));
  }, 300_000);
});
