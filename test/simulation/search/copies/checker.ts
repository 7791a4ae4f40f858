import type { SubmitResult } from '../../../../src/model/installed/protocol.ts';
import type { Violation } from '../../../../src/simulation/trace.ts';

export const COPY_INVARIANTS = {
  C1: 'no two copies act',
  C2: 'no step uses older files than an earlier step',
  C3: 'no request is accepted twice',
  C4: 'no request is accepted late, or after it was rejected, and none is lost after it was accepted',
  C5: 'a lost quorum is reported',
  C6: 'after the faults, one copy leads with the current files and none observes',
  C7: 'a leader whose writes fail steps down within a lease time if another copy can lead',
  C8: 'the lease does not move while the writes of all copies fail, and one of them leads',
} as const;

/** A write that was sent before the sender gave up may arrive within this time. */
const IN_FLIGHT_MS = 5_000;

/** Watches what the copies do. */
export function createChecker(now: () => number) {
  const broken: Violation[] = [];
  const counts = { steps: 0, terms: 0, pushes: 0, requests: 0, reports: 0, recoveries: 0 };
  const requests = new Map<string, { isStored: boolean; result: SubmitResult['kind'] | null; endedAt: number }>();
  const requestOf = (id: string) => {
    const request = requests.get(id) ?? { isStored: false, result: null, endedAt: Number.POSITIVE_INFINITY };
    requests.set(id, request);
    return request;
  };
  let last = { by: '', term: 0, files: 0, at: 0 };
  let reportedAt = Number.NEGATIVE_INFINITY;
  const breaks = (invariant: keyof typeof COPY_INVARIANTS, why: string): void =>
    void broken.push({ invariant, at: now(), why });

  return {
    broken,
    counts,
    breaks,
    last: () => last,
    reportedAt: () => reportedAt,
    /** @param files the file set's sequence. Null for a step that uses no files. */
    step(by: string, term: number, files: number | null): void {
      counts.steps += 1;
      if (term > last.term) counts.terms += 1;
      else if (term < last.term || by !== last.by)
        breaks('C1', `${by} acts in term ${term} after ${last.by} in term ${last.term}`);
      if (files !== null && files < last.files) breaks('C2', `${by} acts on files ${files} after ${last.files}`);
      last = { by, term, files: files ?? last.files, at: now() };
    },
    reported(): void {
      counts.reports += 1;
      reportedAt = now();
    },
    stored(id: string): void {
      const request = requestOf(id);
      if (request.isStored) breaks('C3', `request ${id} is on the record a second time`);
      if (request.result === 'rejected' || now() > request.endedAt + IN_FLIGHT_MS)
        breaks('C4', `request ${id} is accepted ${now() - request.endedAt} ms after it was ${request.result}`);
      request.isStored = true;
      counts.requests += 1;
    },
    answered(id: string, { kind }: SubmitResult): void {
      const request = Object.assign(requestOf(id), { result: kind, endedAt: now() });
      if (kind !== 'unknown' && request.isStored !== (kind === 'accepted'))
        breaks('C4', `request ${id} was ${kind}, but is ${request.isStored ? '' : 'not '}on the record`);
    },
  };
}

export type Checker = ReturnType<typeof createChecker>;
