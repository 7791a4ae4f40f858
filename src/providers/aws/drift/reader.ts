import { DescribeStackResourcesCommand } from '@aws-sdk/client-cloudformation';
import type { Clock } from '../../../base/clock.ts';
import { withTimeout } from '../../../base/limit.ts';
import { canonicalJson } from '../../../model/hash.ts';
import type { ClusterName } from '../../../model/ids.ts';
import { describeProblem } from '../../../model/problem.ts';
import type { ComparisonGap } from '../../../model/resource-drift.ts';
import { ACCESS_DENIED, callAws, nullIf } from '../problems.ts';
import type { ComparedCluster, Comparison, DriftClients, Finding } from './comparison.ts';
import { groupFindings, hookComparisons } from './groups.ts';
import { instanceComparisons } from './instances.ts';
import { balancerComparisons } from './load-balancer.ts';
import { ruleComparisons } from './security-groups.ts';
import { templateComparisons } from './templates.ts';

/** A drifted resource is read in every routine reconciliation, so that an operator soon sees that a remedy worked. */
const MAX_AGE_MS = { routine: 180_000, drifted: 15_000 } as const;
/** AWS's reads are eventually consistent, so a change counts only if a second read after this delay agrees. */
const CONFIRMATION_DELAY_MS = 2_000;
const READ_TIMEOUT_MS = 10_000;

const COMPARISONS = [balancerComparisons, ruleComparisons, hookComparisons, instanceComparisons, templateComparisons];

interface Reading {
  readonly version: string;
  /** On the monotonic clock. */
  readonly expiresAt: number;
  /** From the last read that succeeded. A failed read resolves nothing. */
  readonly findings: readonly Finding[];
  readonly gap?: ComparisonGap;
}

export type DriftReader = ReturnType<typeof createDriftReader>;

/** Reads the resources that can change without their stack, no more often than needed. Never fails. */
export function createDriftReader(sdk: Omit<DriftClients, 'physicalId'>, clock: Clock) {
  const readings = new Map<ClusterName, ReadonlyMap<string, Reading>>();
  const physicalIds = new Map<string, { readonly version: string; readonly id: string }>();
  const clients: DriftClients = {
    ...sdk,
    async physicalId(stack, LogicalResourceId, abortSignal) {
      const [key, version] = [`${stack.name} ${LogicalResourceId}`, canonicalJson(stack)];
      const known = physicalIds.get(key);
      if (known?.version === version) return known.id;
      const command = new DescribeStackResourcesCommand({ StackName: stack.id, LogicalResourceId });
      const { StackResources = [] } = await sdk.cloudformation.send(command, { abortSignal });
      const id = StackResources.find((each) => each.LogicalResourceId === LogicalResourceId)?.PhysicalResourceId;
      if (!id) throw new Error(`${stack.name} lists no resource ${LogicalResourceId}`);
      physicalIds.set(key, { version, id });
      return id;
    },
  };

  /** The findings that two of the three have: the previous reading and two new ones. */
  async function confirmedFindings({ compare }: Comparison, previous: readonly Finding[], signal: AbortSignal) {
    const read = () => withTimeout(clock, READ_TIMEOUT_MS, signal, (inner) => compare(clients, inner));
    const first = await read();
    if (canonicalJson(first) === canonicalJson(previous)) return first;
    await clock.sleep(CONFIRMATION_DELAY_MS, signal);
    const all = [...first, ...(await read()), ...previous];
    const keys = all.map((finding) => canonicalJson(finding));
    return all.filter((_, i) => keys.indexOf(keys[i] ?? '') === i && keys.lastIndexOf(keys[i] ?? '') > i);
  }

  async function refresh(comparison: Comparison, last: Reading | undefined, signal: AbortSignal): Promise<Reading> {
    const { what, stack, inputs = null, isStable, isFixed } = comparison;
    const previous = last?.findings ?? [];
    if (!isStable) {
      // A stack whose operation has failed may stay that way.
      const hasFailed = /(FAILED|ROLLBACK_COMPLETE)$/.test(stack.status);
      const gap = hasFailed && { gap: { what, error: `${stack.name} is ${stack.status}` } };
      return { ...last, ...gap, version: '', expiresAt: 0, findings: previous };
    }
    const version = canonicalJson([stack, inputs]);
    if (last?.version === version && clock.monotonic() < last.expiresAt) return last;
    const result = await callAws('AWS', signal, () =>
      confirmedFindings(comparison, previous, signal).catch(nullIf(...ACCESS_DENIED)),
    );
    const findings = result.ok && result.value;
    if (!findings) {
      const gap = { what, error: result.ok ? null : describeProblem(result.problem) };
      return { version, expiresAt: clock.monotonic() + MAX_AGE_MS.routine, findings: previous, gap };
    }
    const hasDrift = findings.some(({ addition }) => !addition);
    const maxAgeMs = hasDrift ? MAX_AGE_MS.drifted : isFixed ? Number.POSITIVE_INFINITY : MAX_AGE_MS.routine;
    return { version, expiresAt: clock.monotonic() + maxAgeMs, findings };
  }

  const findingsOf = (cluster: ClusterName): readonly Finding[] =>
    [...(readings.get(cluster)?.values() ?? [])].flatMap(({ findings }) => findings);

  return {
    async read(cluster: ComparedCluster, signal: AbortSignal) {
      const { cluster: name, isGoing } = cluster.ref;
      if (isGoing) {
        readings.delete(name);
        return { findings: [], gaps: [] };
      }
      const entries = await Promise.all(
        COMPARISONS.flatMap((comparisonsOf) => comparisonsOf(cluster)).map(async (comparison) => {
          const key = `${comparison.stack.id} ${comparison.what}`;
          return [key, await refresh(comparison, readings.get(name)?.get(key), signal)] as const;
        }),
      );
      readings.set(name, new Map(entries));
      const gaps = new Map(entries.flatMap(([, { gap }]) => (gap ? [[gap.what, gap] as const] : [])));
      return { findings: [...findingsOf(name), ...groupFindings(cluster)], gaps: [...gaps.values()] };
    },
    /** See `Sweep`. */
    deletedTargets: (cluster: ClusterName): readonly string[] =>
      findingsOf(cluster).flatMap(({ outage }) => outage?.deletedTargets ?? []),
  };
}
