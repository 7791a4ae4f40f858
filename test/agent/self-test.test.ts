import { describe, expect, it } from 'vitest';
import { type AgentSelfTestOptions, runSelfTest } from '../../src/agent/self-test.ts';
import { ok } from '../../src/base/result.ts';
import type { ClusterName } from '../../src/model/ids.ts';
import type { InstanceRole } from '../../src/model/self-test.ts';
import { reportKey } from '../../src/providers/aws/table/keys.ts';
import { signal } from '../conformance/subject.ts';
import { allows, ME, type Role } from '../providers/aws/policies.ts';
import { createMemoryTable } from '../support/table/memory-table.ts';

const CLUSTER = 'one' as ClusterName;
const errorNamed = (name: string, httpStatusCode = 400) =>
  Object.assign(new Error(name), { name, $metadata: { httpStatusCode } });

/** The table behind the shipped policy of a role, as the IAM simulator evaluates it. */
function tableAs(role: Role, table = createMemoryTable()): AgentSelfTestOptions['table'] {
  async function authorize(verb: string, keys: readonly { readonly pk: string }[]): Promise<void> {
    if (!(await allows(role, { verb, partitions: keys.map(({ pk }) => pk) })))
      throw errorNamed('AccessDeniedException');
  }
  return {
    read: (keys, stop) => authorize('BatchGetItem', keys).then(() => table.read(keys, stop)),
    write: (key, ...rest) => authorize('PutItem', [key]).then(() => table.write(key, ...rest)),
  };
}

async function outcomes(role: InstanceRole, options: Partial<AgentSelfTestOptions>) {
  const asOnAws: AgentSelfTestOptions = {
    ...{ cluster: CLUSTER, arn: ME, table: tableAs('worker'), env: {} },
    metadata: { read: async () => ok('InService') },
    headObject: () => Promise.reject(errorNamed('403', 403)),
    run: async (program) => (program === 'nsenter' ? 28 : 0),
  };
  const results = await runSelfTest(role, { ...asOnAws, ...options }, signal);
  return Object.fromEntries(results.map(({ id, outcome }) => [id, outcome]));
}

describe("an instance's share of the self-test", () => {
  const PERMISSIVE = { headObject: async () => {}, run: async () => 0 };

  it.each([
    ['node', 'worker', 5],
    ['node', 'manager', 5],
    ['controller', 'controller', 2],
  ] as const)('passes as a %s under the shipped policy %s', async (role, policy, count) => {
    expect(Object.values(await outcomes(role, { table: tableAs(policy) }))).toEqual(Array(count).fill('passed'));
  });

  it('fails where everything is allowed, and still changes no item', async () => {
    const table = createMemoryTable();
    await table.write(reportKey(CLUSTER, ME), { columns: {}, body: 'the report' }, null, signal);
    const before = structuredClone(table.rows);
    const metadata = { read: async () => ok(null) };
    expect(new Set(Object.values(await outcomes('node', { ...PERMISSIVE, table, metadata })))).toEqual(
      new Set(['failed']),
    );
    expect(await outcomes('controller', { table, run: async () => 1 })).toEqual({
      'join-token': 'failed',
      'ecr-token': 'failed',
    });
    expect(table.rows).toEqual(before);
  });

  it('does not take an emulator that allows everything for a fault of AWS', async () => {
    const options = { ...PERMISSIVE, table: createMemoryTable(), env: { AWS_ENDPOINT_URL: 'http://127.0.0.1:1' } };
    expect(await outcomes('node', options)).toMatchObject({
      'own-report-only': 'not-checked',
      'private-files': 'not-checked',
    });
  });

  it('does not take a timeout, bad credentials, or a denial of everything for a pass', async () => {
    const rejecting = (name: string) => ({
      read: () => Promise.reject(errorNamed(name)),
      write: () => Promise.reject(errorNamed(name)),
    });
    const headObject = () => Promise.reject(errorNamed('InvalidAccessKeyId', 403));
    expect(await outcomes('node', { table: rejecting('TimeoutError'), headObject, run: async () => 28 })).toEqual({
      ...{ 'own-report-only': 'not-checked', 'mixed-batch': 'not-checked', 'group-metadata': 'passed' },
      ...{ 'private-files': 'not-checked', 'container-credentials': 'not-checked' },
    });
    expect(await outcomes('node', { table: rejecting('AccessDeniedException') })).toMatchObject({
      'own-report-only': 'failed',
      'mixed-batch': 'not-checked',
    });
  });
});
