import { describe, expect, it } from 'vitest';
import { harmfulEngineHold } from '../../../src/controller/plan/lifecycle/effective-spec.ts';
import { engineVersionNotices } from '../../../src/controller/status/engine-notices.ts';
import { SKEP } from '../../../src/model/commands.ts';
import { expand } from '../../../src/model/desired.ts';
import type { ProviderKind } from '../../../src/model/ids.ts';
import type { Machine } from '../../../src/model/observed.ts';
import { aSpec, SOURCE } from '../../support/planner/builders.ts';
import { aSituation, seen } from '../../support/planner/worlds.ts';

function notices(provider: ProviderKind, declared: string | null, running: string, change: Partial<Machine> = {}) {
  const desired = expand(aSpec({ spec: { provider, engine: { version: declared } } }), SOURCE);
  const situation = aSituation({ managers: 1 }, {});
  const machines = situation.machines.map((machine) => ({
    ...machine,
    hash: desired.pools[0]?.machineHash ?? '',
    engine: machine.engine && { ...machine.engine, version: running },
    ...change,
  }));
  return engineVersionNotices(seen({ ...situation, machines }), desired, null);
}

describe('the notice OtherEngine', () => {
  it.each<[ProviderKind, string]>([
    ['local', 'spec.local.image: docker:28.5.2-dind'],
    ['hosts', `${SKEP.update('demo', 'engine.version', '29.7.2')}; or remove`],
    ['aws', 'Use an image with Docker 28.5.2 or without Docker'],
    ['cloud', SKEP.update('demo', 'engine.version', '29.7.2')],
    ['simulated', SKEP.update('demo', 'engine.version', '29.7.2')],
  ])('names the node and the remediation on %s', (provider, remediation) => {
    expect(notices(provider, '28.5.2', '29.7.2+dfsg1')).toEqual([
      {
        kind: 'OtherEngine',
        what: 'the spec declares Docker 28.5.2, but demo-managers-0001 runs 29.7.2',
        cure: expect.stringContaining(remediation),
        nextSteps: [expect.objectContaining({ text: expect.stringContaining(remediation) })],
      },
    ]);
  });

  it.each(['28.0.0', '28.2.2', '29.2.0', '29.6.1'])('advises a version that skep accepts instead of %s', (running) => {
    const [{ cure = '' } = {}] = notices('hosts', '27.5.1', running);
    const [, version] = /engine\.version[= ](\d[\d.]+)/.exec(cure) ?? [];
    expect(version).toBeDefined();
    const advised = expand(aSpec({ spec: { provider: 'hosts', engine: { version } } }), SOURCE);
    expect(harmfulEngineHold(advised, null)).toBeNull();
  });

  it('is absent if the version matches, or none is declared', () => {
    expect(notices('aws', '28.5', '28.5.2+dfsg4')).toEqual([]);
    expect(notices('aws', null, '20.10.24')).toEqual([]);
  });

  it('is absent for a node that skep is going to replace or upgrade', () => {
    expect(notices('aws', '28.5.2', '27.5.1', { hash: 'v1:old' })).toEqual([]);
    expect(notices('hosts', '28.5.2', '27.5.1', { stale: {} as NonNullable<Machine['stale']> })).toEqual([]);
  });
});
