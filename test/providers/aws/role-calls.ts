import { readNodeInbox, readSwarmInbox } from '../../../src/agent/inbox.ts';
import { fail, ok } from '../../../src/base/result.ts';
import type { ClusterRecord } from '../../../src/model/record.ts';
import type { SwarmView } from '../../../src/model/swarm/swarm-view.ts';
import { BOOT } from '../../../src/providers/aws/table/boot.ts';
import { getOrCreateDigestKey } from '../../../src/providers/aws/table/digest-key.ts';
import { createTableFiles } from '../../../src/providers/aws/table/files.ts';
import { appointFounder, publish, readFounding } from '../../../src/providers/aws/table/founding.ts';
import { readLatestEvents, writeHistoryEvent } from '../../../src/providers/aws/table/history.ts';
import { writeItem } from '../../../src/providers/aws/table/item.ts';
import { readJoinInfo, writeJoinInfo } from '../../../src/providers/aws/table/join.ts';
import { bootKey, joinKey, pollKey, requestKey, viewKey, wakeupKey } from '../../../src/providers/aws/table/keys.ts';
import { createTableLease } from '../../../src/providers/aws/table/lease.ts';
import { deleteLeftoverItems } from '../../../src/providers/aws/table/leftovers.ts';
import {
  abandonOrder,
  claimOrder,
  completeOrder,
  placeOrder,
  readOrder,
} from '../../../src/providers/aws/table/order.ts';
import { readAgentPoll, startAgentPoll } from '../../../src/providers/aws/table/poll.ts';
import { createTableRecords } from '../../../src/providers/aws/table/records.ts';
import { readReports, writeReport } from '../../../src/providers/aws/table/report.ts';
import { writeNodeRequest } from '../../../src/providers/aws/table/request.ts';
import type { Table } from '../../../src/providers/aws/table/table.ts';
import { readHead, readView, writeView } from '../../../src/providers/aws/table/view.ts';
import { wakeController } from '../../../src/providers/aws/table/wakeup.ts';
import { aBootFailure, aFounding, anOrder, aReport, aRequest, MACHINE, NODE } from './items.ts';
import { arnOf, ME, type Role } from './policies.ts';
import { NEIGHBOUR, ONE, OTHER, SWARM } from './rights.ts';

const { signal } = new AbortController();

const head = { look: 1, through: MACHINE, ring: null, parts: 'p1', now: 1_700_000_000_000 };
const seen = { ...head, digest: null, problem: null, parts: 'p0', count: 1, writtenAt: head.now };
const view = ok({ id: SWARM } as unknown as SwarmView);
const none = fail({ kind: 'no-leader', detail: 'none' } as const);
const stepDown = { id: 'o2', term: 4, limitMs: 30_000, act: { verb: 'demote', node: NODE, version: 1 } } as const;
const open = { ...anOrder, state: 'open', claim: null, answer: null } as const;

/** As if every item of a cluster were there. */
const full = (table: Table): Table => ({
  ...table,
  async sortKeys(pk, inner) {
    await table.sortKeys(pk, inner);
    const asks = [pollKey(ONE), requestKey(ONE, MACHINE), requestKey(ONE, NEIGHBOUR)];
    return [...asks, joinKey(ONE, SWARM), viewKey(ONE), wakeupKey(ONE)]
      .filter((key) => key.pk === pk)
      .map(({ sk }) => sk);
  },
  async read(keys, inner) {
    await table.read(keys, inner);
    return keys.map(() => ({ columns: {}, body: '' }));
  },
});

const anyNode = async (table: Table) => {
  await readNodeInbox(table, ONE, MACHINE, signal);
  await readAgentPoll(table, ONE, signal);
  await readFounding(table, ONE, signal);
  await readJoinInfo(table, ONE, SWARM, signal);
  for (const isNew of [true, false]) await writeReport(table, ONE, { arn: ME, now: head.now, isNew }, aReport, signal);
  // The boot script does this one itself.
  await writeItem(table, bootKey(ONE, ME), BOOT, aBootFailure, null, signal);
  await wakeController(table, ONE, 'ding', signal);
};

/** All that each role does with the table: every function that asks it something. */
export const ROLE_CALLS: Readonly<Record<Role, (table: Table) => Promise<unknown>>> = {
  worker: anyNode,
  manager: async (table) => {
    await anyNode(table);
    await readSwarmInbox(table, ONE, signal);
    await publish(table, ONE, aFounding, SWARM, signal);
    const joining = { addresses: [], workerToken: 't' };
    await writeJoinInfo(table, ONE, SWARM, null, joining, signal);
    await writeJoinInfo(table, ONE, SWARM, { ...joining, revision: 1 }, joining, signal);
    await readOrder(table, ONE, signal);
    await placeOrder(table, ONE, null, { ...stepDown, by: MACHINE }, signal);
    await placeOrder(table, ONE, anOrder, { ...stepDown, by: MACHINE }, signal);
    await claimOrder(table, ONE, open, 'c1', signal);
    await completeOrder(table, ONE, anOrder, { problem: null, through: MACHINE, swarm: SWARM, version: 1 }, signal);
    await readHead(table, ONE, signal);
    await writeView(table, ONE, seen, head, view, signal);
    await writeView(table, ONE, null, head, none, signal);
    await readReports(table, ONE, [ME, OTHER], signal);
  },
  controller: async (table) => {
    const records = createTableRecords(table, 'ours');
    await records.list(signal);
    await records.read(ONE, signal);
    await records.swap(ONE, null, { term: 1, revision: 1 } as ClusterRecord, signal);
    await records.swap(ONE, 1, { term: 1, revision: 2 } as ClusterRecord, signal);
    await records.swap(ONE, 2, null, signal);
    const lease = createTableLease(table, 'ours');
    await lease.read(signal);
    const held = { holder: 'a', term: 1, renewals: 0, released: false };
    await lease.swap(null, held, signal);
    await lease.swap(held, { ...held, renewals: 1 }, signal);
    for (let look = 0; look < 2; look++) await startAgentPoll(table, ONE, 1, signal);
    await writeNodeRequest(table, ONE, MACHINE, { ...aRequest, verb: 'join' }, signal);
    await readFounding(table, ONE, signal);
    for (const lost of [null, SWARM]) await appointFounder(table, ONE, aFounding, lost, signal);
    await getOrCreateDigestKey(table, ONE, { key: 'k', term: 1 }, signal);
    await readOrder(table, ONE, signal);
    for (const last of [null, anOrder]) await placeOrder(table, ONE, last, stepDown, signal);
    await abandonOrder(table, ONE, open, 4, signal);
    await readHead(table, ONE, signal);
    await readView(table, ONE, seen, signal);
    await readReports(table, ONE, [ME, OTHER], signal);
    await deleteLeftoverItems({ table: full(table), arnOf: (_, id) => arnOf(id) }, { cluster: ONE, term: 4 }, signal);
    const files = createTableFiles(table, 'ours');
    for (const folder of ['status', 'intents']) {
      await files.all(folder);
      await files.read(folder, 'one.json');
    }
    await files.write('status', 'one.json', '{}', 1);
    await files.remove('status', 'two.json', 1);
    await files.write('intents', 'abc.json', '{}', null);
    await files.remove('intents', 'abc.json', null);
    await writeHistoryEvent(
      table,
      'ours',
      { at: head.now, cluster: ONE, level: 'info', code: 'SKP407', text: 'x' },
      'u',
    );
    await readLatestEvents(table, 'ours', { cluster: null, levels: ['info'], limit: 10 });
  },
};
