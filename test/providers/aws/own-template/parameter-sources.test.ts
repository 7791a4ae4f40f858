import { createHash } from 'node:crypto';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { clusterSpecSchema } from '../../../../src/model/cluster-spec/schema.ts';
import type { ClusterName } from '../../../../src/model/ids.ts';
import { changeName } from '../../../../src/providers/aws/cloudformation/desired-stack.ts';
import type { DescribedStack } from '../../../../src/providers/aws/cloudformation/stacks.ts';
import { createAwsInfrastructure } from '../../../../src/providers/aws/infrastructure.ts';
import { getOrCreateDigestKey } from '../../../../src/providers/aws/table/digest-key.ts';
import type { ClusterRef } from '../../../../src/providers/refs.ts';
import { createOwnStack } from '../../../support/aws/own-stack.ts';
import { dockerTemplate, POOLS } from '../../../support/aws/own-templates.ts';
import { removeFolder } from '../../../support/remove-folder.ts';
import { createMemoryTable } from '../../../support/table/memory-table.ts';

const { signal } = new AbortController();
const KEY = 'the-key-of-the-digests';
const FIRST = 'correct horse battery staple';
const SECOND = 'tr0ub4dor&3 and "more"';
const THIRD = 'pick-me-a-third-one';
const TEMPLATE = dockerTemplate().replace(
  '"QueueSeconds": {',
  '"Second": {"Type": "String", "NoEcho": true}, "QueueSeconds": {',
);

let aws: ReturnType<typeof createOwnStack>;
let specs: string;
let variables: Record<string, string>;
let subject: ReturnType<typeof createAwsInfrastructure>;
/** All that anybody was told, but for the values that CloudFormation was given. */
let told: unknown[];

beforeEach(() => {
  aws = createOwnStack();
  told = [];
  variables = { DB_PASSWORD: FIRST };
  specs = mkdtempSync(join(tmpdir(), 'skep-specs-'));
  onTestFinished(() => removeFolder(specs));
  writeFileSync(join(specs, 'Docker.tmpl'), TEMPLATE);
  writeFileSync(join(specs, 'second'), `${SECOND}\n`);
  const table = createMemoryTable();
  subject = createAwsInfrastructure({
    ...aws.options,
    specs,
    variable: (name) => variables[name],
    digestKey: ({ cluster, term }, stop) => getOrCreateDigestKey(table, cluster, { key: KEY, term }, stop),
  });
});

const SOURCES = { Secret: { fromEnv: 'DB_PASSWORD' }, Second: { fromFile: 'second' } };
function ref(parameters: object = SOURCES, over: Partial<ClusterRef> = {}): ClusterRef {
  const cluster = 'edge' as ClusterName;
  const aws = { region: 'eu-west-3', template: { file: 'Docker.tmpl', pools: POOLS }, parameters };
  const workers = [{ name: 'web', count: 2 }];
  const spec = clusterSpecSchema.parse({
    ...{ apiVersion: 'skep/v1alpha1', kind: 'ClusterSpec', metadata: { name: cluster } },
    spec: { provider: 'aws', managers: { count: 3 }, workers, aws },
  });
  return { cluster, spec, path: 'edge.yaml', term: 1, ...over };
}
async function see(at = ref()) {
  const look = await subject.observe(at, signal);
  told.push(look);
  if (!look.ok) throw new Error(JSON.stringify(look));
  return look.value.shared;
}
async function ensure(at = ref()) {
  const done = await subject.ensure(at, { forwardTo: [] }, signal);
  told.push(done);
  return done;
}
/** As the loop does it: until nothing differs. */
async function settle(at = ref()): Promise<void> {
  for (let pass = 0; (await see(at)).state !== 'ready'; pass++) {
    if (pass > 5) throw new Error(JSON.stringify(told.at(-1)));
    expect(await ensure(at)).toMatchObject({ ok: true });
  }
}
/** As whoever sees it all would search: as it is, as JSON has it, and as a digest without a key. */
function expectHidden(...secrets: string[]): void {
  const withoutValues = aws.sent.map(({ name, input }) => ({ name, ...input, Parameters: null }));
  const all = JSON.stringify([told, withoutValues, aws.stack()]);
  expect(all).toContain('skep:digest:Secret');
  for (const secret of secrets) {
    const digest = createHash('sha256').update(secret).digest('hex').slice(0, 20);
    for (const form of [secret, JSON.stringify(secret).slice(1, -1), digest, KEY]) expect(all).not.toContain(form);
  }
}

describe('parameters from a file or variable', () => {
  it('are passed to the stack at creation, and disclosed nowhere else', async () => {
    await settle();
    expect(aws.values.get('Secret')).toBe(FIRST);
    expect(aws.values.get('Second')).toBe(SECOND);
    expectHidden(FIRST, SECOND);
  });

  it('are each passed again only when their source changes', async () => {
    await settle();
    await settle(ref({ ...SOURCES, QueueSeconds: 60 }));
    expect(aws.last('QueueSeconds')).toMatchObject({ ParameterValue: '60' });
    for (const key of ['Secret', 'Second'])
      expect(aws.last(key)).toEqual({ ParameterKey: key, UsePreviousValue: true });

    variables.DB_PASSWORD = THIRD;
    expect((await see()).differences).toEqual(['skep-edge-Base: parameter Secret does not match its source']);
    await settle();
    expect(aws.values.get('Secret')).toBe(THIRD);
    expect(aws.last('Second')).toEqual({ ParameterKey: 'Second', UsePreviousValue: true });
    expectHidden(FIRST, SECOND, THIRD);
  });

  it('are passed again only when their source changes, even with a new template', async () => {
    await settle();
    writeFileSync(join(specs, 'Docker.tmpl'), TEMPLATE.replace('172.31.0.0/20', '172.31.16.0/20'));
    variables.DB_PASSWORD = THIRD;
    await settle();
    expect(aws.sent.map(({ name }) => name)).toContain('GetTemplateSummary');
    expect(aws.last('Secret')).toMatchObject({ ParameterValue: THIRD });
    expect(aws.last('Second')).toEqual({ ParameterKey: 'Second', UsePreviousValue: true });
    expectHidden(FIRST, SECOND, THIRD);
  });

  it('are corrected after a manual change if CloudFormation shows them, without disclosing the value', async () => {
    const sources = { InstanceType: { fromEnv: 'DB_PASSWORD' }, Secret: { fromEnv: 'DB_PASSWORD' } };
    await settle(ref(sources));
    aws.set('InstanceType', 'of somebody');
    expect((await see(ref(sources))).differences).toEqual([
      'skep-edge-Base: parameter InstanceType does not match its source',
    ]);
    await settle(ref(sources));
    expect(aws.values.get('InstanceType')).toBe(FIRST);
    expect(JSON.stringify(told)).not.toContain(FIRST);
    const { 'skep:digest:InstanceType': one, 'skep:digest:Secret': other } = aws.stack()?.tags ?? {};
    expect(one).not.toBe(other);
  });

  it('hold the stack when their source is missing, and name the source', async () => {
    await settle();
    const before = aws.sent.length;
    variables = {};
    writeFileSync(join(specs, 'second'), '\n');
    const { stuck } = await see(ref({ ...SOURCES, QueueSeconds: 60 }));
    expect(stuck?.why).toContain(
      "parameter Secret: the variable DB_PASSWORD does not exist in the controller's environment",
    );
    expect(stuck?.why).toContain('parameter Second: the file second is empty');
    expect(await ensure(ref({ ...SOURCES, QueueSeconds: 60 }))).toMatchObject({ problem: { kind: 'refused' } });
    expect(aws.sent.slice(before).map(({ name }) => name)).not.toContain('CreateChangeSet');
  });

  it('are not read by a read-only command or for a cluster being deleted, and keep their values', async () => {
    await settle();
    variables = {};
    for (const over of [{ term: undefined }, { isGoing: true }] as Partial<ClusterRef>[]) {
      const { term, ...rest } = { ...ref(), ...over };
      const { differences, stuck } = await see(term === undefined ? rest : { ...rest, term });
      expect([differences, stuck]).toEqual([[], undefined]);
    }
  });

  it('keep their previous value once the spec no longer lists them', async () => {
    await settle();
    await settle(ref({ Second: SOURCES.Second }));
    expect(aws.last('Secret')).toEqual({ ParameterKey: 'Secret', UsePreviousValue: true });
    expect(Object.keys(aws.stack()?.tags ?? {}).filter((tag) => tag.includes('digest'))).toEqual([
      'skep:digest:Second',
    ]);
  });

  it.each([FIRST, `${SECOND.slice(0, 12)}…`, `…${SECOND.slice(7)}`])(
    'are redacted from AWS messages that contain them: %s',
    async (repeated) => {
      aws.refuse(`The password ${repeated} is too weak`);
      const done = await ensure();
      expect(done).toMatchObject({
        ok: false,
        problem: { detail: expect.stringContaining('The AWS message is redacted') },
      });
      const { stuck } = await see();
      expect(stuck?.why).toContain('The AWS message is redacted');
      aws.refuse(null);
      await settle();
      expectHidden(FIRST, SECOND, repeated);
    },
  );

  it('are also redacted by a process that does not know them, and after they change', async () => {
    await settle();
    aws.fail(`The password ${FIRST} is too weak`);
    const { term, ...looking } = ref();
    const say = async (at: ClusterRef) => (await see(at)).stuck?.why;
    const withheld = /^skep-edge-Base: the stack is UPDATE_ROLLBACK_FAILED\. The AWS message is redacted/;
    for (const at of [ref(), looking]) expect(await say(at)).toMatch(withheld);
    aws.fail(`The password ${FIRST} is too weak`, 'DELETE_FAILED');
    expect(await say(ref(SOURCES, { isGoing: true }))).toMatch(
      /^skep-edge-Base could not be deleted: The AWS message is redacted/,
    );
    aws.fail(`The password ${FIRST} is too weak`);
    variables.DB_PASSWORD = THIRD;
    expect(await say(ref())).toMatch(withheld);
    variables.DB_PASSWORD = FIRST;
    aws.fail('Out of addresses');
    expect(await say(ref())).toBe('skep-edge-Base: the stack is UPDATE_ROLLBACK_FAILED: Db (A::B): Out of addresses');
    expectHidden(FIRST, SECOND, THIRD);
    expect(term).toBe(1);
  });

  it('do not cause redaction of AWS messages that contain none of them', async () => {
    aws.refuse('Template format error');
    expect(await ensure()).toMatchObject({ problem: { detail: expect.stringContaining('Template format error') } });
  });

  it('affect names only through their digest', () => {
    const desired = { name: 'edge', template: '', parameters: { Secret: FIRST }, digests: { Secret: 'd1' }, tags: {} };
    const stack = { parameters: { Secret: FIRST }, tags: {} } as unknown as DescribedStack;
    const name = changeName(desired, stack);
    const seen = { ...stack, parameters: { Secret: THIRD } };
    expect(changeName({ ...desired, parameters: { Secret: SECOND } }, seen)).toBe(name);
    expect(changeName({ ...desired, digests: { Secret: 'd2' } }, stack)).not.toBe(name);
  });
});
