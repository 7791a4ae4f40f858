import { describe, expect, it } from 'vitest';
import type { ClusterName, MachineId } from '../../../src/model/ids.ts';
import { BOOT, readBootFailures } from '../../../src/providers/aws/table/boot.ts';
import { encode } from '../../../src/providers/aws/table/item.ts';
import { bootKey } from '../../../src/providers/aws/table/keys.ts';
import { deleteLeftoverItems } from '../../../src/providers/aws/table/leftovers.ts';
import { writeNodeRequest } from '../../../src/providers/aws/table/request.ts';
import { createMemoryTable } from '../../support/table/memory-table.ts';
import { aRequest, MACHINE } from './items.ts';

const { signal } = new AbortController();
const cluster = 'prod' as ClusterName;
const arnOf = (_: string, machine: MachineId) => `arn:aws:ec2:eu-west-3:123456789012:instance/${machine}`;
const arn = arnOf(cluster, MACHINE);
const row = encode(BOOT, { machine: MACHINE, step: 'agent', lines: ['FAILED'] }, 'boot');

describe('a boot failure report', () => {
  it('is deleted with its cluster', async () => {
    const table = createMemoryTable();
    await writeNodeRequest(table, cluster, MACHINE, { ...aRequest, verb: 'join' }, signal);
    await table.write(bootKey(cluster, arn), row, null, signal);
    expect(table.rows.size).toBe(2);
    expect(await deleteLeftoverItems({ table, arnOf }, { cluster, term: aRequest.term }, signal)).toEqual({ ok: true });
    expect(table.rows.size).toBe(0);
  });

  it('is ignored if it is unreadable, without affecting other reports', async () => {
    const table = createMemoryTable();
    await table.write(bootKey(cluster, arn), row, null, signal);
    await table.write(bootKey(cluster, 'other'), { ...row, body: '{' }, null, signal);
    const read = await readBootFailures(table, cluster, ['other', arn, 'none'], signal);
    expect(read).toMatchObject({ ok: true, value: [null, { step: 'agent' }, null] });
  });
});
