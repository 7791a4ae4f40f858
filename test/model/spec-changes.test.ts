import { describe, expect, it } from 'vitest';
import { changesOf } from '../../src/model/spec-changes.ts';
import { aSpec } from '../support/planner/builders.ts';

describe('the summary of a spec change', () => {
  const plain = aSpec({ managers: 1, workers: { web: 2 } });
  const engine = (change: object) => ({
    ...plain,
    spec: { ...plain.spec, engine: { ...plain.spec.engine, ...change } },
  });

  it.each([
    ['nothing', plain, []],
    ['a value', engine({ version: '29.1.2' }), ['engine.version: none → 29.1.2']],
    ['a pool', aSpec({ managers: 1, workers: { web: 3, db: 1 } }), ['workers.web.count: 2 → 3', 'workers.db: added']],
    ['a removed pool', aSpec({ managers: 1, workers: {} }), ['workers.web: removed']],
    [
      'a possible password, without its value',
      engine({ config: { proxy: 'ada:secret' } }),
      ['engine.config.proxy: changed'],
    ],
    ['a label', { ...plain, metadata: { ...plain.metadata, labels: { env: 'x' } } }, ['labels.env: none → x']],
    ['a long text', engine({ version: 'x'.repeat(50) }), ['engine.version: changed']],
  ])('names %s', (_, after, lines) => {
    expect(changesOf(plain, after)).toEqual(lines);
  });
});
