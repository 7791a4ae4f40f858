import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { createCliHarness } from '../support/cli-context.ts';
import { aNode, aStatus, putStatus } from '../support/status-builder.ts';

const SPEC = `apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata: {name: laptop}
spec:
  provider: hosts
  managers: {count: 1}
  hosts: {machines: [{name: h1, ssh: h1.example.com, pool: managers}]}
  stacks: [{name: blog, compose: [blog.yml]}]
`;

async function candidates(line: string): Promise<readonly string[]> {
  const harness = await createCliHarness();
  const services = ['shop_web', 'shop_db', 'a b', '$(id)'].map((name) => ({ name, running: 1, declared: 1 }));
  await putStatus(harness.dir, aStatus('prod', { nodes: [aNode('m1'), aNode('w1')], services }));
  await mkdir(join(harness.dir, 'clusters'));
  await writeFile(join(harness.dir, 'clusters/laptop.yaml'), SPEC);
  await writeFile(join(harness.dir, 'clusters/blog.yml'), 'services: {ghost: {image: ghost}}');
  expect(await harness.run('__complete', ...line.split(' '))).toBe(0);
  expect(harness.stderr.text()).toBe('');
  return harness.stdout
    .text()
    .split('\n')
    .flatMap((row) => row.split('\t')[0] || []);
}

describe('completion', () => {
  it.each([
    ['resta', ['restart']],
    ['help resta', ['restart']],
    ['cloudformation do', ['down']],
    ['cloudformation down ', []],
    ['explain ', ['prod', 'laptop']],
    ['explain prod ', ['shop_web', 'shop_db']],
    ['explain prod shop_web ', []],
    ['explain missing ', []],
    ['explain laptop ', ['blog_ghost']],
    ['reboot laptop ', ['h1']],
    ['reboot prod m1 w', ['w1']],
    ['move prod shop_db ', ['m1', 'w1']],
    ['logs --tail 5 -f prod shop_w', ['shop_web']],
    ['logs prod shop_web --node ', ['m1', 'w1']],
    ['logs prod shop_web --node=w', ['--node=w1']],
    ['logs prod shop_web --fo', ['--follow']],
    ['exec prod shop_web -- ls --', []],
    ['ps -o ', ['table', 'json']],
    ['ps --status nowhere --specs=nowhere ', []],
    ['ps --state dynamodb:// ', []],
    ['scale laptop m', ['managers=']],
    ['validate ', [':files']],
    ['ps --specs ', [':files']],
    ['completion ', ['bash', 'zsh', 'fish']],
  ])('of "skep %s" offers %j', async (line, expected) => expect(await candidates(line)).toEqual(expected));
});
