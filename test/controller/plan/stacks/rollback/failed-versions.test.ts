import { describe, expect, it } from 'vitest';
import {
  failedVersionHold,
  withFailedVersions,
} from '../../../../../src/controller/plan/stacks/rollback/failed-versions.ts';
import type { StackSituation } from '../../../../../src/controller/plan/stacks/stack-plan.ts';
import type { StackRecord } from '../../../../../src/model/stack-record.ts';
import { aService } from '../../../../support/planner/builders.ts';

const GOOD = { image: 'web:1', entrypoint: 'serve' };

/** The stack whose files have this version of `shop_web`, while the good version runs. */
function stackWith(hash: string, fields: Readonly<Record<string, string>>, image = fields.image): StackSituation {
  const labels = { 'skep.deployed': 'good', 'skep.fields': JSON.stringify(GOOD) };
  return {
    observed: { name: 'shop' },
    declared: { name: 'shop' },
    desired: { hash, services: [{ name: 'shop_web', hash, image, fields }] },
    liveServices: [aService('shop_web', { labels, image: GOOD.image })],
    situation: { desired: { cluster: 'prod' }, record: { intents: [], cluster: 'prod' }, stacks: [], now: 0 },
  } as unknown as StackSituation;
}

function stateAfter(failed: StackSituation, next: StackSituation): string | null | undefined {
  const deployment = { hash: failed.desired.hash, services: { shop_web: { failure: 'it crashed' } } };
  const record = withFailedVersions(failed, { deployment } as unknown as StackRecord);
  return failedVersionHold(next, record)?.state;
}

describe('after a rollback, a change of only the values of variables', () => {
  const broken = { ...GOOD, entrypoint: 'crash' };

  it('is held while the field that the failed version changed is the same', () => {
    expect(stateAfter(stackWith('v2', broken), stackWith('v3', broken))).toBe('Held');
    expect(stateAfter(stackWith('v2', GOOD, 'web:2'), stackWith('v3', GOOD, 'web:2'))).toBe('Held');
  });

  it('is deployed if it changes the image', () => {
    expect(stateAfter(stackWith('v2', GOOD, 'web:2'), stackWith('v3', GOOD, 'web:3'))).toBeUndefined();
  });

  it('is deployed if a followed tag has another digest', () => {
    const followed = (hash: string, digest: string) => {
      const stack = stackWith(hash, broken);
      return { ...stack, desired: { ...stack.desired, followed: { filesHash: '', images: { 'web:1': digest } } } };
    };
    expect(stateAfter(followed('v2', 'sha256:a'), followed('v3', 'sha256:a'))).toBe('Held');
    expect(stateAfter(followed('v2', 'sha256:a'), followed('v3', 'sha256:b'))).toBeUndefined();
  });

  it('is deployed if the failed version had changed only such values', () => {
    expect(stateAfter(stackWith('v2', GOOD), stackWith('v3', GOOD))).toBeUndefined();
  });
});
