import type { BatchGetItemCommandInput, BatchGetItemCommandOutput, DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { systemClock } from '../../src/base/clock.ts';
import { ok } from '../../src/base/result.ts';
import type { ClusterName } from '../../src/model/ids.ts';
import { watchViews } from '../../src/providers/aws/swarm/hints.ts';
import { writeView } from '../../src/providers/aws/table/view.ts';
import { must, signal } from '../conformance/subject.ts';
import { MACHINE } from '../providers/aws/items.ts';
import { aSwarm } from '../support/planner/builders.ts';
import { makeTable, STORES, type TestTable } from './tables.ts';

/** Keys that a request of DynamoDB may ask for (Amazon DynamoDB API reference). */
const MOST = 100;

describe.each(STORES)('a sweep over unchanged clusters, on %s', (store) => {
  let made: TestTable;
  const names = Array.from({ length: 250 }, (_, i) => `c${i}` as ClusterName);
  beforeAll(async () => {
    made = await makeTable(store);
    for (const name of names.slice(0, 120)) {
      const by = { look: 1, through: MACHINE, ring: null, parts: 'p1', now: 1_700_000_000_000 };
      must(await writeView(made.table, name, null, by, ok(aSwarm()), signal));
    }
  });
  afterAll(() => made.close());

  /** How many items each request of a sweep asked for; its first answer leaves `leftOut` of them out. */
  async function asked(clusters: number, leftOut = 0): Promise<readonly number[]> {
    const requests: number[] = [];
    const table = made.open((client: DynamoDBClient) => {
      client.middlewareStack.add(
        (next, { commandName }) =>
          async (args) => {
            if (commandName !== 'BatchGetItemCommand') throw new Error(`a sweep sends ${commandName}`);
            const { RequestItems = {} } = args.input as BatchGetItemCommandInput;
            const { Keys = [] } = RequestItems[made.name] ?? {};
            requests.push(Keys.length);
            const answer = await next(args);
            if (requests.length === 1 && leftOut > 0) {
              const output = answer.output as BatchGetItemCommandOutput;
              output.UnprocessedKeys = { [made.name]: { Keys: Keys.slice(0, leftOut) } };
            }
            return answer;
          },
        { step: 'initialize' },
      );
    });
    // Two sweeps: the first one cannot know whether anything is new.
    const stop = new AbortController();
    let sweeps = 0;
    const sleep = async (): Promise<void> => {
      sweeps += 1;
      if (sweeps === 1) requests.length = 0;
      else stop.abort();
    };
    const onHint = vi.fn();
    const clock = { ...systemClock, sleep };
    await watchViews({ table, clock }, async () => names.slice(0, clusters), onHint, stop.signal);
    expect(onHint).not.toHaveBeenCalled();
    return requests;
  }

  it.each([1, 99, 100, 101, 250])('reads one item for each of %i clusters, 100 per request', async (clusters) => {
    const requests = await asked(clusters);
    expect(requests).toHaveLength(Math.ceil(clusters / MOST));
    expect(requests.reduce((sum, keys) => sum + keys, 0)).toBe(clusters);
  });

  it('makes further requests only for unprocessed keys', async () => {
    expect(await asked(150, 7)).toEqual([100, 7, 50]);
  });
});
