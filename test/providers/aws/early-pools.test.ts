import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { sha256 } from '../../../src/model/hash.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import type { DescribedStack } from '../../../src/providers/aws/cloudformation/stacks.ts';
import { planStacks } from '../../../src/providers/aws/shipped/plan-stacks.ts';
import { anAwsSpec } from '../../support/aws/an-aws-spec.ts';
import { parseTemplate } from '../../support/aws/cloudformation-template.ts';
import { removeFolder } from '../../support/remove-folder.ts';

const FIXTURES = new URL('../../fixtures/v0.3/', import.meta.url);
const read = (file: string): string => readFileSync(new URL(file, FIXTURES), 'utf8');
/** Stacks of a cluster with the pools `managers` and `web`, as the first release made them. */
const MADE = JSON.parse(read('aws-stacks.json')) as Pick<DescribedStack, 'name' | 'parameters' | 'outputs' | 'tags'>[];
const AT = { id: 'arn', status: 'CREATE_COMPLETE', isProtected: true } as const;
/** What a document of that cluster says of machines. */
const OF_OLD = { enableCloudWatchLogs: true };
const NEWER = { image: { id: 'ami-0fedcba9876543210' } };

/** The stacks of its pools, by what the document says now. */
function pools(
  aws: object,
  made: readonly Pick<DescribedStack, 'name' | 'parameters' | 'outputs' | 'tags'>[] = MADE,
  config = {},
) {
  const spec = anAwsSpec({ ...OF_OLD, ...aws }, { workers: [{ name: 'web', count: 2 }], engine: { config } });
  const stacks = new Map(made.map((stack): [string, DescribedStack] => [stack.name, { ...AT, ...stack }]));
  const image = { id: spec.spec.aws?.image?.id ?? '', fault: null };
  const ref = { cluster: 'one' as ClusterName, spec, path: 'one.yaml' };
  return planStacks(ref, { stacks, groups: new Map() }, { owner: 'me', table: 'skep', image }).slice(1);
}
/** What their machines run before all else. */
const runFirst = (aws: object, made = MADE): readonly string[] =>
  pools(aws, made).map(({ desired }) =>
    Buffer.from(desired?.parameters.UserDataBefore ?? '', 'base64').toString('latin1'),
  );
/** The stacks once they are what that document wants. */
const changedTo = (aws: object): typeof MADE => {
  const requests = new Map(pools(aws).map(({ name, desired }) => [name, desired?.parameters]));
  return MADE.map((stack) => ({ ...stack, parameters: { ...stack.parameters, ...requests.get(stack.name) } }));
};

const { Resources } = parseTemplate(read('pool.yaml'));
const data = Resources.LaunchTemplate?.Properties.LaunchTemplateData as { readonly UserData: object };
/** What machines of such a pool boot by. */
const boot = Object(data.UserData)['Fn::Base64']['Fn::Sub'] as string;

describe('a pool created by the first release', () => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-early-'));
  afterAll(() => removeFolder(folder));

  /** Boots by that script as far as the user's own: what it said, and what systemd then starts Docker with. */
  function bootWith(script: string) {
    const at = mkdtempSync(join(folder, 'machine-'));
    mkdirSync(join(at, 'bin'));
    writeFileSync(join(at, 'bin/systemctl'), '#!/bin/sh\necho "systemctl $*"\n', { mode: 0o755 });
    const own = /^own\(\) \{\n.*?^\}\n/ms.exec(boot)?.[0] ?? '';
    const placed = script.replace('at=/etc', `at=${at}/etc`);
    const input = `set -eu\n${own.replaceAll('/opt', at)}own before '${Buffer.from(placed, 'latin1').toString('base64')}'\necho on`;
    const env = { ...process.env, PATH: `${at}/bin:${process.env.PATH}` };
    const { status, stdout } = spawnSync('sh', { input, env, encoding: 'utf8' });
    const setting = readFileSync(join(at, 'etc/systemd/system/docker.service.d/skep.conf'), 'utf8');
    return { status, said: stdout.replaceAll(at, ''), setting, own: readFileSync(join(at, 'skep-user-data/before')) };
  }
  const SETTING = '[Service]\nEnvironment=GRPC_ENFORCE_ALPN_ENABLED=false\n';

  it('starts Docker without the setting for joining older managers, and runs a user script first', () => {
    expect(boot).not.toContain('ALPN');
    const order = ['own before', 'apt-get -q -y install', 'systemctl restart docker'].map((each) => boot.indexOf(each));
    expect(order).toEqual([...order].sort((a, b) => a - b));
    expect(order).not.toContain(-1);
  });

  it('gets the setting with the next replacement of its machines, whatever causes it', () => {
    for (const aws of [NEWER, { keyName: 'other' }, { agent: { source: 'https://a.b/c', sha256: '1'.repeat(64) } }])
      for (const script of runFirst(aws))
        expect(bootWith(script)).toMatchObject({ status: 0, said: 'systemctl daemon-reload\non\n', setting: SETTING });
  });

  it("still runs the user's script, which is written to its file unchanged", () => {
    const own = '#!/usr/bin/env python3\nimport sys\n"""\nexec x\n"""\nprint(sys.argv, "ä")';
    const [script = ''] = runFirst({ userData: { before: own } });
    const booted = bootWith(script);
    expect(booted).toMatchObject({ status: 0, setting: SETTING });
    expect(booted.said).toBe("systemctl daemon-reload\n['/skep-user-data/before'] ä\non\n");
    expect(booted.own.toString()).toBe(own);
    const [failing = ''] = runFirst({ userData: { before: '#!/bin/sh\nexit 7\n' } });
    expect(bootWith(failing)).toMatchObject({ status: 7, said: 'systemctl daemon-reload\n' });
  });

  it('is left unchanged until its machines are replaced, even if other settings change', () => {
    expect(pools({}).map(({ differences }) => differences)).toEqual([[], []]);
    expect(runFirst({ tags: { team: 'a' } })).toEqual(['', '']);
  });

  it('converges after the change, and keeps the setting', () => {
    const made = changedTo(NEWER);
    expect(pools(NEWER, made).map(({ differences }) => differences)).toEqual([[], []]);
    const own = { ...NEWER, userData: { before: '#!/bin/sh\ntrue\n' } };
    expect(pools(own, changedTo(own)).map(({ differences }) => differences)).toEqual([[], []]);
    expect(runFirst({}, made)).toEqual(runFirst(NEWER));
  });

  it('gets the setting from a fixed script, because a different script would change the launch template', () => {
    const scripts = [runFirst(NEWER)[0], runFirst({ userData: { before: '#!/bin/sh\n' } })[0]];
    expect(scripts.map((script = '') => sha256(script).slice(0, 16))).toEqual(['745fb422fe9f0532', 'aa73352be1aa45bd']);
  });

  it('omits the setting if it does not fit into the user data', () => {
    const script = `#!/bin/sh\n${'#'.repeat(2_038)}`;
    const agent = { source: `https://a.b/${'x'.repeat(2_000)}`, sha256: '0'.repeat(64) };
    const of = (length: number) => {
      const config = { labels: ['x'.repeat(length)] };
      return pools({ userData: { before: script, after: script }, agent }, MADE, config)[0]?.desired?.parameters ?? {};
    };
    const decoded = ({ UserDataBefore = '' }) => Buffer.from(UserDataBefore, 'base64').toString();
    expect(decoded(of(1_800))).toBe(script);
    const all: Readonly<Record<string, string>> = of(1_500);
    expect(decoded(all)).toContain('ALPN');
    expect(all.UserDataBefore?.length).toBeLessThanOrEqual(4_096); // CloudFormation's quota
    const filled = boot.replaceAll(/\$\{(\w+)\}/g, (_, name: string) => all[name] ?? '');
    expect(Buffer.byteLength(filled)).toBeLessThan(16_384); // EC2's
  });

  it('needs no workaround if it uses the current template', () => {
    const [base, ...others] = MADE;
    if (!base) throw new Error('no base');
    const today = [{ ...base, parameters: { ...base.parameters, SubnetBits: '14' } }, ...others];
    expect(runFirst(NEWER, today)).toEqual(['', '']);
  });
});
