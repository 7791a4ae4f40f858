import { describe, expect, it } from 'vitest';
import { ok } from '../../src/base/result.ts';
import { withDowntime } from '../../src/controller/status/downtime.ts';
import type { StatusInput } from '../../src/controller/status/status-input.ts';
import type { ServiceStatus } from '../../src/model/status/service-status.ts';
import { aService, aTask, START } from '../support/planner/builders.ts';

const DB = aService('db');
const STARTING = { ...aTask('db', 'n1'), serviceId: DB.id, state: 'starting' };
const ENDING = { backups: { operation: { kind: 'backup', service: 'db', phase: 'start', stoppedAt: START } } };

/** The downtime of `db` at each minute. In the first reconciliation, its backup ends. */
function downtimes(minutes: readonly number[], later: Partial<ServiceStatus> = {}, tasks = [STARTING]) {
  let services: readonly ServiceStatus[] = [];
  return minutes.map((minute, index) => {
    const swarm = ok({ members: [], services: [DB], tasks });
    const input = {
      desired: null,
      record: null,
      plan: { holds: [] },
      before: { status: { services, servicesBelowStrength: [], nodes: [] } },
      observed: { now: START + minute * 60_000, swarm, record: ok(index === 0 ? ENDING : null) },
    } as unknown as StatusInput;
    const down = { name: 'db', running: 0, declared: 1 };
    const current = { services: [{ ...down, ...(index > 0 && later) }], servicesBelowStrength: [down] };
    services = withDowntime(current, [], input).services;
    return services[0]?.downtime;
  });
}

describe('the start of a service that skep stopped', () => {
  it('is planned downtime for ten minutes', () =>
    expect(downtimes([0, 1, 10, 11, 12])).toEqual(['planned', 'planned', 'planned', undefined, undefined]));

  it('is an outage once a task fails, an update begins, or no task is starting', () => {
    const cause = { reason: 'Crashed', message: 'it exits', nextStep: 'fix it' } as const;
    expect(downtimes([0, 1], { cause })).toEqual(['planned', undefined]);
    expect(downtimes([0, 1], { update: 'updating' })).toEqual(['planned', undefined]);
    expect(downtimes([0, 1], {}, [])).toEqual(['planned', undefined]);
  });
});
