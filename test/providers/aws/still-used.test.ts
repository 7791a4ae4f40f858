import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { ClusterName } from '../../../src/model/ids.ts';
import type { Group } from '../../../src/providers/aws/autoscaling/groups.ts';
import type { DescribedStack } from '../../../src/providers/aws/cloudformation/stacks.ts';
import { planStacks } from '../../../src/providers/aws/shipped/plan-stacks.ts';
import { anAwsSpec } from '../../support/aws/an-aws-spec.ts';

/** Stacks of a cluster with `enableCloudWatchLogs` and the pools `managers` and `web`. */
const MADE = JSON.parse(readFileSync(new URL('../../fixtures/v0.3/aws-stacks.json', import.meta.url), 'utf8')) as Pick<
  DescribedStack,
  'name' | 'parameters' | 'outputs' | 'tags'
>[];
const [BASE, WEB] = ['skep-one-Base', 'skep-one-Pool-web'];
const at = { id: 'arn', status: 'CREATE_COMPLETE', isProtected: true } as const;
const options = { owner: 'me', table: 'skep', image: { id: 'ami-0123456789abcdef0', fault: null } };

/**
 * How the base stack differs from a document without logs, with machines in the pool `web` that were made with them, without them, or
 * of which nobody knows.
 */
function differences(
  machines: Partial<Record<'instances' | 'terminating', readonly ('with' | 'without' | 'unknown')[]>>,
  isDeclared = true,
  stackName = BASE,
): readonly string[] {
  const workers = isDeclared ? [{ name: 'web', count: 2 }] : [];
  const ref = { cluster: 'one' as ClusterName, spec: anAwsSpec({}, { workers }), path: 'one.yaml' };
  const stacks = new Map(MADE.map((stack): [string, DescribedStack] => [stack.name, { ...at, ...stack }]));
  const wanted = planStacks(ref, { stacks, groups: new Map() }, options).find(({ name }) => name === WEB)?.desired;
  const hashes = new Map<string, string>();
  const made = (kind: 'instances' | 'terminating') =>
    (machines[kind] ?? []).map((how, i) => {
      const id = `${kind}-${i}`;
      const hash = how === 'with' ? stacks.get(WEB)?.outputs?.MachineHash : wanted?.parameters.MachineHash;
      if (how !== 'unknown') hashes.set(id, hash ?? '');
      return { id };
    });
  const group = {
    ...{ name: WEB, desired: 0, suspended: [], autoSuspended: [], targetGroups: [], settings: {} },
    ...{ instances: made('instances'), terminating: made('terminating') },
  } as unknown as Group;
  const sweep = { stacks, groups: new Map([[WEB, group]]) };
  return planStacks(ref, sweep, options, hashes).find(({ name }) => name === stackName)?.differences ?? [];
}

const TAKEN = [`${BASE}: parameter EnableCloudWatchLogs is true, declared false`];

describe('a base stack resource that machines use', () => {
  it('is retained while such a machine exists, may exist or is terminating', () => {
    expect(differences({ instances: ['without', 'with'] })).toEqual([]);
    expect(differences({ instances: ['without', 'unknown'] })).toEqual([]);
    expect(differences({ instances: ['without'], terminating: ['with'] })).toEqual([]);
    expect(differences({ instances: ['with'] }, false)).toEqual([]);
  });

  it('is removed with the last such machine, or if there was none', () => {
    expect(differences({ instances: ['without', 'without'] })).toEqual(TAKEN);
    expect(differences({})).toEqual(TAKEN);
  });
});

it('the stack of a removed pool is retained while its last machine is terminating, and may await its drain', () => {
  expect(differences({ terminating: ['with'] }, false, WEB)).toEqual([]);
  expect(differences({}, false, WEB)).toHaveLength(1);
});
