import type { Clock } from '../base/clock.ts';
import type { Result } from '../base/result.ts';
import type { InfrastructureView } from '../model/observed.ts';
import type { Problem } from '../model/problem.ts';
import type { Call, Fault } from '../providers/simulated/faults.ts';
import type { CallFault, FaultKind } from './scenario.ts';

/** Pending faults, each waiting for a matching call. Cleared when fault injection stops. */
export interface PendingFaults {
  add(fault: CallFault): void;
  clear(): void;
  /** Consumes the pending fault for this call, if any. */
  take(method: string, isWrite: boolean): CallFault | null;
}

const OBSERVATION_FAULTS: readonly FaultKind[] = ['stale', 'partial'];

export function createPendingFaults(onMet: (how: FaultKind, method: string) => void): PendingFaults {
  let waiting: { readonly fault: CallFault; left: number }[] = [];
  return {
    add: (fault) => void waiting.push({ fault, left: fault.calls }),
    clear() {
      waiting = [];
    },
    take(method, isWrite) {
      const found = waiting.find(({ fault }) => fault.on === method || (fault.on === '*' && isWrite));
      if (!found) return null;
      found.left -= 1;
      if (found.left <= 0) waiting = waiting.filter((one) => one !== found);
      onMet(found.fault.how, method);
      return found.fault;
    },
  };
}

export const isWrite = ({ port, method }: Pick<Call, 'port' | 'method'>): boolean =>
  port !== 'provider' && !['observe', 'list', 'read'].includes(method);

/** Translates a fault for the simulated provider. Stale and partial observations are handled by `createObservationFaults`. */
export function faultOf({ how, ms }: CallFault, call: Call): Fault | null {
  const what = `${call.port} ${call.method}`;
  const refuse = (problem: Problem): Fault => ({ kind: 'refuse', problem });
  switch (how) {
    case 'refuse':
      return isWrite(call)
        ? refuse({ kind: 'refused', field: null, detail: 'try again later' })
        : refuse({ kind: 'unreachable', what, detail: 'no route' });
    case 'unreachable':
      return refuse({ kind: 'unreachable', what, detail: 'no route' });
    case 'throttle':
      return refuse({ kind: 'throttled', retryAfterMs: ms });
    case 'conflict':
      return refuse({ kind: 'conflict', what });
    case 'late':
      return { kind: 'delay', ms };
    case 'lose':
      return { kind: 'lose' };
    case 'twice':
      return isWrite(call) ? { kind: 'twice' } : null;
    default:
      return null;
  }
}

type Answer = Result<unknown, Problem>;

/** Maximum plausible age of a lagging manager's response. */
const MAX_STALENESS_MS = 5_000;

/**
 * Filters one process's observations. Returns the true result, the previous result, or the true result with one machine
 * hidden.
 */
export function createObservationFaults(clock: Clock, pick: () => number) {
  const last = new Map<string, { readonly at: number; readonly answer: Answer }>();

  function withHidden(view: InfrastructureView): InfrastructureView {
    const hidden = view.machines[Math.floor(pick() * view.machines.length)];
    const seen = pick() < 0.5 ? ({ state: 'unknown', engine: null } as const) : ({ engine: null } as const);
    return { ...view, machines: view.machines.map((m) => (m === hidden ? { ...m, ...seen } : m)) };
  }

  return (call: Call, how: FaultKind | null): Fault => ({
    kind: 'edit',
    edit(answer) {
      const key = `${call.port}:${call.cluster}`;
      const before = last.get(key);
      last.set(key, { at: clock.monotonic(), answer });
      const isYoung = before !== undefined && clock.monotonic() - before.at <= MAX_STALENESS_MS;
      if (how === 'stale' && isYoung) return before.answer;
      const isPartial = how === 'partial' && call.port === 'infrastructure' && answer.ok;
      return isPartial ? { ok: true, value: withHidden(answer.value as InfrastructureView) } : answer;
    },
  });
}

export const isObservationFault = (how: FaultKind): boolean => OBSERVATION_FAULTS.includes(how);
