import { z } from 'zod';
import { createRecentResults } from '../base/memoize.ts';
import { fail, ok, type Result } from '../base/result.ts';
import type { ClusterSpec } from './cluster-spec/schema.ts';
import { specHashOf } from './desired.ts';
import { type ClusterName, MANAGERS } from './ids.ts';
import type { Problem } from './problem.ts';
import { type ClusterRecord, RECORD_FORMAT, recordSchema } from './record.ts';
import { withNameInLegacyRetry } from './status/legacy-text.ts';

/** The record's format and writer version. Parsed first, so that the error for an unsupported format can name them. */
const recordHeaderSchema = z.object({ format: z.number(), writer: z.string() });

/**
 * Parses a stored record, for every provider. The spec gets defaults for fields newer than the record, and its hash is
 * recomputed. The spec file gets the same defaults, so upgrading skep alone does not change the spec (safety.md S14).
 * An invalid record is `unreadable`, never "no record", because a cluster depends on it.
 * @param stored JSON text, or its parsed value
 */
export function readRecord(cluster: ClusterName, stored: unknown): Result<ClusterRecord, Problem> {
  if (typeof stored !== 'string') return parseRecord(cluster, stored);
  return recentRecords(`${cluster} ${stored}`, () => parseRecord(cluster, parseJson(stored)));
}

/** Each reconciliation on servers reads the record and its copies, which usually have the text of the last read. */
const recentRecords = createRecentResults<Result<ClusterRecord, Problem>>(4);

function parseRecord(cluster: ClusterName, value: unknown): Result<ClusterRecord, Problem> {
  const unreadable = (detail: string) =>
    fail<Problem>({ kind: 'unreadable', what: `the cluster record of ${cluster}`, detail });
  const header = recordHeaderSchema.safeParse(value);
  if (!header.success) return unreadable('it is not a skep cluster record');
  const { format, writer } = header.data;
  if (format !== RECORD_FORMAT)
    return unreadable(`written by skep ${writer} in format ${format}, but this version reads format ${RECORD_FORMAT}`);
  const parsed = recordSchema.safeParse(value);
  if (!parsed.success) return unreadable(`written by skep ${writer}; ${firstIssue(parsed.error)}`);
  const { data } = parsed;
  const specHash = specHashOf(data.spec);
  const applied = data.applied
    ? { ...data.applied, specHash: data.applied.specHash === data.specHash ? specHash : data.applied.specHash }
    : { specHash: data.firstReadyAt === null ? null : specHash, labels: labelKeys(data.spec) };
  const deployments = data.deployments && withClusterNamed(data.deployments, data.cluster);
  return ok({ ...data, specHash, applied, ...(deployments && { deployments }) });
}

type Deployments = NonNullable<ClusterRecord['deployments']>;

/** A task's error is quoted in refusals, warnings, failures and reasons for a rollback, so no list of fields is kept. */
function withClusterNamed(deployments: Deployments, cluster: string): Deployments {
  const stored = JSON.stringify(deployments);
  const named = withNameInLegacyRetry(stored, cluster);
  return named === stored ? deployments : (JSON.parse(named) as Deployments);
}

/** The keys of `nodeLabels`, by pool. */
export function labelKeys({ spec }: ClusterSpec): Readonly<Record<string, readonly string[]>> {
  const pools = [{ name: MANAGERS, nodeLabels: spec.managers.nodeLabels }, ...spec.workers];
  return Object.fromEntries(pools.map(({ name, nodeLabels }) => [name, Object.keys(nodeLabels).sort()]));
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

const firstIssue = ({ issues: [issue] }: z.ZodError): string => `${issue?.path.join('.')}: ${issue?.message}`;
