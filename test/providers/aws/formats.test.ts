import { readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { parseSwarmOperation } from '../../../src/providers/aws/table/act.ts';
import { REQUEST_VERBS } from '../../../src/providers/aws/table/request.ts';
import type { Row } from '../../../src/providers/aws/table/row.ts';
import { grown } from '../../support/release/other-release.ts';
import { anOrder, aRequest, KINDS } from './items.ts';

/**
 * Agent and controller may be one minor release apart. The fixtures are items as 0.4 wrote them first: a change that
 * cannot read them, or that makes other items without a new format, fails here. UPDATE=1 writes them.
 */
const fixture = (name: string): string => new URL(`fixtures/${name}.json`, import.meta.url).pathname;

describe.each(KINDS)('$name', ({ name, value, encode, decode }) => {
  const row = encode('0.4');

  it('survives a round trip', () => {
    expect(decode(row)).toEqual({ ok: true, value });
  });

  it('is encoded as in its fixture, and the fixture still decodes', () => {
    if (process.env.UPDATE === '1') writeFileSync(fixture(name), `${JSON.stringify(row, null, 2)}\n`);
    const kept = JSON.parse(readFileSync(fixture(name), 'utf8')) as Row;
    expect(row).toEqual(kept);
    expect(decode(kept)).toEqual({ ok: true, value });
  });

  it('ignores fields that a later release adds, at any depth', () => {
    const newer = JSON.stringify(grown(JSON.parse(row.body as string)));
    expect(newer).toContain('added');
    expect(decode({ columns: { ...row.columns, added: 1, writer: '0.5' }, body: newer })).toEqual({ ok: true, value });
  });

  it('is reported as unreadable, not as missing, in another format', () => {
    const other = decode({ ...row, columns: { ...row.columns, format: 2, writer: '0.6' } });
    expect(other).toMatchObject({ ok: false, problem: { kind: 'unreadable', detail: expect.stringContaining('0.6') } });
    for (const body of ['', 'null', '{}', '{"ring":7}', row.body.slice(0, -1), new Uint8Array([1, 2])]) {
      expect(decode({ columns: row.columns, body })).toMatchObject({ ok: false, problem: { kind: 'unreadable' } });
    }
  });
});

describe('verbs', () => {
  it('are rejected by name if they are unknown', () => {
    expect(parseSwarmOperation({ verb: 'repaint', node: 'n1' })).toMatchObject({
      ok: false,
      problem: { kind: 'refused', detail: expect.stringContaining('"repaint"') },
    });
    expect(parseSwarmOperation({ verb: 'promote', node: 'n1' })).toMatchObject({
      ok: false,
      problem: { kind: 'refused' },
    });
    expect(parseSwarmOperation(7)).toMatchObject({ ok: false, problem: { kind: 'refused' } });
  });

  it('survive a round trip, ignoring fields that a later release adds', () => {
    expect(parseSwarmOperation({ ...(anOrder.act as object), added: 1 })).toEqual({ ok: true, value: anOrder.act });
    expect(REQUEST_VERBS).toContain(aRequest.verb);
  });

  it('treat an unknown problem kind from a newer agent as an unknown outcome', () => {
    const [order] = KINDS.filter(({ name }) => name === 'order');
    const row = order?.encode('0.5') as Row;
    const body = (row.body as string).replace('"problem":null', '"problem":{"kind":"melted","what":"it"}');
    expect(order?.decode({ ...row, body })).toMatchObject({
      ok: true,
      value: { answer: { problem: { kind: 'unreachable' } } },
    });
  });
});
