import { describe, expect, it, vi } from 'vitest';
import { specHashOf } from '../../../src/model/desired.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import { filesHashOf } from '../../../src/model/stack.ts';
import { readDeclaredStacks } from '../../../src/operations/preview/observe-cluster.ts';
import { checkSpec } from '../../../src/spec-files/save-spec.ts';
import { aProject, specOf, WRITTEN } from '../support/compose-project.ts';
import { aStatus, putController, putStatus } from '../support/status-builder.ts';

const FILES = {
  'compose.yaml':
    'services:\n  web: {image: web:1}\n  db: {image: postgres:17, volumes: [db:/var/lib/postgresql/data]}\nvolumes: {db: {}}\n',
};
const ROUTE = ['--route', 'shop.example.com=web:8080', '--acme-email', 'ops@shop.test'];
const onAws = (more = '') =>
  aProject(
    FILES,
    specOf(
      'prod',
      `provider: aws\n  engine: {version: 28.5.2}\n  aws:\n    region: eu-west-1\n    image: {ssm: /image}\n    agent: {source: "https://example.com/a.tgz", sha256: "${'0'.repeat(64)}"}${more}`,
    ),
  );
const rule = (port: number, from = '0.0.0.0/0') => ({ port, protocol: 'tcp', from: [from] });

describe('skep deploy --route on AWS without a load balancer', () => {
  it('opens ports 80 and 443 after its question, and warns that the addresses change', async () => {
    const project = await onAws();
    project.answers.push('y');
    expect(await project.deploy(...ROUTE)).toBe(WRITTEN);
    expect(project.spec().aws.network.allow).toEqual([rule(80), rule(443)]);
    expect(project.output()).toMatch(/443\/tcp .* open to 0\.0\.0\.0\/0.*address changes/s);
  });

  it('opens them with --yes only if --open does, also in a later run', async () => {
    const project = await onAws();
    await project.deploy(...ROUTE, '--yes');
    expect([project.spec().aws.network, project.output()]).toEqual([undefined, expect.stringContaining('--open 443')]);
    project.answers.push('y');
    await project.deploy();
    expect(project.spec().aws.network).toBeUndefined();
    await project.deploy('--yes', '--open', '80', '--open', '443');
    expect(project.spec().aws.network.allow).toEqual([rule(80), rule(443)]);
  });

  it('does not widen a rule that exists', async () => {
    const project = await onAws(`\n    network: {allow: [${JSON.stringify(rule(443, '192.0.2.0/24'))}]}`);
    project.answers.push('y');
    await project.deploy(...ROUTE);
    expect(project.spec().aws.network.allow).toEqual([rule(443, '192.0.2.0/24'), rule(80)]);
  });
});

it.each([
  ['{follow: true}', undefined],
  ['{listeners: [{port: 80, to: 80}]}', [80, 443].map((port) => ({ port, to: port }))],
])('skep deploy --route with the load balancer %s opens no port on the nodes', async (balancer, listeners) => {
  const project = await onAws(`\n    balancer: ${balancer}`);
  project.answers.push('y');
  await project.deploy(...ROUTE);
  const { aws } = project.spec();
  expect([aws.network, aws.balancer.listeners]).toEqual([undefined, listeners]);
  expect(project.output()).toMatch(/443\/tcp .* through the load balancer/);
});

it.each([
  [undefined, 0, 'is running on prod'],
  [
    { because: 'the stack is being updated', hasFailed: false },
    1,
    'the load balancer is not ready: the stack is being updated',
  ],
  [{ because: 'too many listeners', hasFailed: true }, 1, 'the load balancer is not ready: too many listeners'],
])('skep deploy --route waits for the load balancer, with the change %j', async (balancerChange, code, text) => {
  const project = await onAws('\n    balancer: {listeners: [{port: 80, to: 80}]}');
  await project.deploy(...ROUTE, '--yes');
  const { dir, context, stop } = project.harness;
  const spec = checkSpec('prod.yaml', project.read('prod.yaml'), 'prod');
  const ref = { cluster: 'prod' as ClusterName, path: project.path('prod.yaml'), spec };
  const [{ name = '', desired = null } = {}] = await readDeclaredStacks(ref, {}, project.path(''), context);
  const hash = desired?.ok ? filesHashOf(desired.value) : null;
  const stack = {
    name,
    hash,
    state: 'Healthy',
    because: '',
    running: 2,
    declared: 2,
    commit: null,
    since: '2026-11-21T14:00:00Z',
  } as const;
  const hashes = { specHash: specHashOf(spec), observedSpecHash: specHashOf(spec) };
  await putStatus(dir, aStatus('prod', { ...hashes, stacks: [stack], ...(balancerChange && { balancerChange }) }));
  await putController(dir);
  // Interrupts the command as soon as it waits.
  vi.spyOn(context.clock, 'sleep').mockImplementation(async () => stop.abort());
  expect([await project.deploy(...ROUTE, '--yes'), project.output()]).toEqual([code, expect.stringContaining(text)]);
});

it('the plan of a first deployment says where the data lives, and that it has no backup', async () => {
  const project = await onAws();
  await project.deploy('--yes');
  await project.deploy('--yes');
  expect(project.output().match(/db is .*EBS root volume.*\n.*no backup/g)).toHaveLength(1);
});
