import { z } from 'zod';
import { fail, ok, type Result } from '../base/result.ts';
import type { Problem } from '../model/problem.ts';
import type { Report } from '../providers/aws/table/report.ts';
import type { MetadataClient } from './metadata.ts';

/** A termination notice for this instance, in the format of a report. */
export type TerminationNotice = NonNullable<Report['leaving']> & {
  readonly cause: 'spot' | 'terminating' | 'rebalance';
};

/**
 * Most urgent first: a spot interruption gives two minutes, a lifecycle hook its own timeout, and a rebalance
 * recommendation has no deadline.
 */
const SOURCES: readonly { readonly path: string; readonly read: (text: string) => TerminationNotice | null }[] = [
  { path: 'meta-data/spot/instance-action', read: (text) => ({ cause: 'spot', at: parseTimeField(text, 'time') }) },
  { path: 'meta-data/autoscaling/target-lifecycle-state', read: readTarget },
  {
    path: 'meta-data/events/recommendations/rebalance',
    read: (text) => ({ cause: 'rebalance', at: parseTimeField(text, 'noticeTime') }),
  },
];

/**
 * Returns the most urgent notice, even if another source is unreadable. Returns null only if all sources were read and
 * none has a notice.
 */
export async function readNotice(
  metadata: MetadataClient,
  signal: AbortSignal,
): Promise<Result<TerminationNotice | null, Problem>> {
  let problem: Problem | null = null;
  for (const { path, read } of SOURCES) {
    const response = await metadata.read(path, signal);
    if (!response.ok) problem ??= response.problem;
    const notice = response.ok && response.value !== null ? read(response.value) : null;
    if (notice) return ok(notice);
  }
  return problem ? fail(problem) : ok(null);
}

/**
 * Parses the instance's target state in Auto Scaling: `InService` or `Terminated` (Auto Scaling User Guide, "target
 * lifecycle state").
 */
function readTarget(text: string): TerminationNotice | null {
  return text.trim() === 'Terminated' ? { cause: 'terminating', at: null } : null;
}

/** Null if the notice has no readable time. The notice still applies. */
function parseTimeField(text: string, field: string): number | null {
  try {
    const parsed = z.record(z.string(), z.unknown()).safeParse(JSON.parse(text));
    const timestamp = parsed.success ? Date.parse(String(parsed.data[field])) : Number.NaN;
    return Number.isNaN(timestamp) ? null : timestamp;
  } catch {
    return null;
  }
}
