import { reconcileEntriesOf, type Trace, type Violation } from '../../../../src/simulation/trace.ts';

/**
 * Whether a deleted cluster has only left machines that its cloud did not list, and that an operator wrongly declared
 * deleted. skep has no other evidence of them, so it must have reported that it distrusts the listing.
 */
export function isAboutHiddenMachines({ invariant, why }: Violation, trace: Trace): boolean {
  const [, cluster, paid] =
    /^(\S+) (?:has no cluster record, but still has|is Deleted with the machines , and the cloud has (.*))/.exec(why) ??
    [];
  const confirmation = trace.entries.findLast(
    (entry) => entry.kind === 'followed' && entry.command === `skep retry ${cluster} --deleted-machines`,
  );
  if (invariant !== 'L2' || !confirmation) return false;
  const report = reconcileEntriesOf(trace).findLast(
    (look) =>
      look.cluster === cluster &&
      look.at <= confirmation.at &&
      look.plan.holds.some((hold) => /no longer lists any of its machines|but the credentials are for/.test(hold.why)),
  );
  const hidden: readonly string[] = report?.worlds?.after?.machines.map(({ id }) => id) ?? [];
  const world = trace.end?.worlds.find((one) => one.cluster === cluster);
  const left = paid?.split(', ') ?? world?.machines.map(({ id }) => id);
  return left?.every((name) => hidden.includes(name)) ?? false;
}
