import { readFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { localDataHold } from '../../../src/controller/plan/drains/local-data.ts';
import { OLDEST_SUPPORTED_AGENT } from '../../../src/model/agent-version.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import type { Key } from '../../../src/providers/aws/table/keys.ts';
import { readReports } from '../../../src/providers/aws/table/report.ts';
import type { Row } from '../../../src/providers/aws/table/row.ts';
import { readHead, readView } from '../../../src/providers/aws/table/view.ts';
import { must, signal } from '../../conformance/subject.ts';
import { aMachine } from '../../support/planner/builders.ts';
import { createMemoryTable } from '../../support/table/memory-table.ts';
import { KINDS } from './items.ts';

/**
 * The items that the agent of that release wrote under its own `createTableLife`, for a simulated node with a service's
 * volume and a plain container. Record them again with that release when the constant rises.
 */
const ROWS: readonly (Key & Row & { readonly gzipped?: object })[] = JSON.parse(
  readFileSync(new URL(`fixtures/agent-${OLDEST_SUPPORTED_AGENT}.json`, import.meta.url), 'utf8'),
);
const [CLUSTER, MACHINE] = ['demo' as ClusterName, 'demo-managers-m4ns'];

describe('the items of the oldest supported agent', () => {
  it.each(['founding', 'join', 'order'])('have a readable %s', (name) => {
    const row = ROWS.find(({ pk }) => pk === `${name}/${CLUSTER}`);
    expect(row && KINDS.find((kind) => kind.name.startsWith(name))?.decode(row)).toMatchObject({ ok: true });
  });

  it("are enough to protect a node's data", async () => {
    const table = createMemoryTable();
    for (const { gzipped, ...row } of ROWS)
      await table.write(row, gzipped ? { ...row, body: gzipSync(JSON.stringify(gzipped)) } : row, null, signal);
    const [report] = must(await readReports(table, CLUSTER, [`arn/${MACHINE}`], signal)).map(must);
    const head = must(await readHead(table, CLUSTER, signal));
    const swarm = head && must(await readView(table, CLUSTER, head, signal));
    const node = { machine: aMachine(MACHINE, { localData: report?.things ?? [] }), member: swarm?.members[0] ?? null };
    expect(localDataHold(CLUSTER, node, swarm, 'replace')?.why).toMatch(/db_data.*\bdb\b.*container mydb/);
  });
});
