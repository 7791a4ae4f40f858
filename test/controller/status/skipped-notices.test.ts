import { expect, it } from 'vitest';
import { noticesOf } from '../../../src/controller/status/notices.ts';
import { skipAll } from '../../../src/model/hosts/skipped-check.ts';
import { aMachine, anInfrastructure, anObserved } from '../../support/planner/builders.ts';

it('skipped host and network checks are reported in one notice per reason', () => {
  const skippedChecks = skipAll(['certificate'], 'not-root');
  const machines = [aMachine('w1', { skippedChecks }), aMachine('w2', { skippedChecks }), aMachine('w3')];
  const dns = skipAll(['names'], 'not-root');
  const network = {
    asked: [],
    faults: [],
    skipped: { w1: dns, w2: dns, w3: skipAll(['sizes'], 'missing-tool', 'ping') },
  };
  const observed = anObserved({ infrastructure: { ok: true, value: anInfrastructure(machines, { network }) } });
  expect(noticesOf(observed, null, null).filter(({ kind }) => kind === 'CheckSkipped')).toMatchObject([
    { what: "not checked on w1 and w2 (the ssh user is not root): service DNS, the node's certificate" },
    {
      what: 'not checked on w3 (no working ping was found): the overlay MTU',
      cure: expect.stringContaining('install ping'),
    },
  ]);
});
