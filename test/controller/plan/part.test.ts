import { expect, it } from 'vitest';
import { merge } from '../../../src/controller/plan/situation.ts';
import type { NodeId } from '../../../src/model/ids.ts';
import type { Step } from '../../../src/model/step.ts';

const member = (node: string) => ({ node: node as NodeId, version: 1, hostname: node, why: 'test' });

it('the first partial plan that changes a member wins, and service constraints do not count as member changes', () => {
  const demote: Step = { kind: 'demote', ...member('a') };
  const drain: Step = { kind: 'set-node', ...member('a'), availability: 'drain', labels: {} };
  const other: Step = { kind: 'set-node', ...member('b'), availability: 'drain', labels: {} };
  const constrain = (service: string): Step => ({
    ...{ kind: 'constrain-service', service, name: service, version: 1, node: 'a' as NodeId, on: true, why: 'test' },
  });
  const parts = [{ steps: [demote] }, { steps: [drain, other, constrain('x')] }, { steps: [constrain('y')] }];
  expect(merge(...parts).steps).toEqual([demote, other, constrain('x'), constrain('y')]);
});
