import { beforeEach, describe, expect, it } from 'vitest';
import { createLedger, type Ledger, lateOnes } from './ledger.ts';

describe('concurrent writers in the ledger', () => {
  let ledger: Ledger;
  beforeEach(() => {
    ledger = createLedger();
    ledger.took('a', 1);
    ledger.took('b', 2);
  });
  const writes = (by: string, status: number | null, subject = 'one'): void => {
    ledger.note({ by, what: 'POST /nodes/*/update', subject, connection: ledger.nextConnection() }).status = status;
  };
  const late = (scopeOf?: Parameters<typeof lateOnes>[1]) => lateOnes(ledger.writes, scopeOf).map(({ by }) => by);

  it('are not reported if one follows the other', () => {
    for (const by of ['a', 'a', 'b', 'b']) writes(by, 200);
    expect(late()).toEqual([]);
  });

  it('are detected when an older term writes after a newer one, with or without a response', () => {
    for (const by of ['a', 'b', 'a']) writes(by, 200);
    writes('a', null);
    expect(late()).toEqual(['a', 'a']);
  });

  it('are not reported if the receiver rejects the older term, or the newer term has not written to it yet', () => {
    writes('b', 200);
    writes('a', 500);
    expect(late()).toEqual([]);
    writes('b', 409);
    writes('a', 200, 'two');
    expect(late(({ subject }) => subject)).toEqual([]);
    expect(late()).toEqual(['a']);
  });

  it('are identified by the term of a write, if it has one', () => {
    ledger.note({ by: 'b', what: 'PutItem status', subject: 'x', connection: 1, term: 2 }).status = 200;
    ledger.note({ by: 'b', what: 'PutItem status', subject: 'x', connection: 2, term: 1 }).status = 200;
    expect(lateOnes(ledger.writes)).toHaveLength(1);
  });
});
