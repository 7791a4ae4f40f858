import { describe, expect, it } from 'vitest';
import type { DescribedStack } from '../../../src/providers/aws/cloudformation/stacks.ts';
import { viewMachine } from '../../../src/providers/aws/machines.ts';
import { aReport, MACHINE } from './items.ts';

const instance = { id: MACHINE, zone: 'a', version: '1', isInService: true, isHealthy: true };
const stack: DescribedStack = {
  ...{ name: 'skep-one-web', id: 'arn', status: 'UPDATE_COMPLETE', parameters: {} },
  ...{ outputs: { LaunchTemplateVersion: '1', MachineHash: 'v1:one' }, tags: {}, isProtected: false },
};
const TOLD = { pool: 'web', createdAt: 0, now: 3_600_000, isTerminating: false, failure: null };

/** What the report says of the engine and of leaving, as far as it counts. */
function heard(isFresh: boolean, told: Partial<typeof TOLD> = {}) {
  const { engine, leaving = null } = viewMachine(instance, stack, { report: aReport, isFresh }, { ...TOLD, ...told });
  return { engine, leaving };
}

describe('the hash of a machine', () => {
  const made = (version: string, hash?: string) => {
    const report = { ...aReport, ...(hash && { hash }) };
    return viewMachine({ ...instance, version }, stack, { report, isFresh: false }, TOLD).hash;
  };

  it("is the pool's hash if the machine has the latest launch template version", () => {
    expect(made('1', 'v1:two')).toBe('v1:one');
  });

  it('is the one that its agent reports for another version, which may be equivalent', () => {
    expect(made('0', 'v1:one')).toBe('v1:one');
    expect(made('0', 'v1:two')).toBe('v1:two');
  });

  it("differs from the pool's hash if no agent reports it", () => {
    expect(made('0')).toBe('v1:lt-0');
  });
});

describe("an agent's report", () => {
  const { engine, leaving } = aReport;

  it('is used if it responds to the current poll', () => {
    expect(heard(true)).toEqual({ engine, leaving });
  });

  it('is not used for decisions if it is stale, neither its engine state nor its termination notice', () => {
    expect(heard(false)).toEqual({ engine: null, leaving: null });
    expect(heard(false, { isTerminating: true })).toEqual({
      engine: null,
      leaving: { cause: 'terminating', at: null },
    });
  });
});

describe('the local data of a machine', () => {
  const things = [{ kind: 'volume', name: 'pg' }] as const;
  const seen = (report: typeof aReport | null) =>
    viewMachine(instance, stack, report && { report, isFresh: false }, TOLD);

  it("is taken from the agent's last report, however old", () => {
    expect(seen({ ...aReport, things }).localData).toEqual(things);
  });

  it('is unknown if no agent ever reported, and omitted by an agent of an earlier release', () => {
    const { things: _, ...older } = aReport;
    expect(seen(null).localData).toBeNull();
    expect('localData' in seen(older)).toBe(false);
  });
});
