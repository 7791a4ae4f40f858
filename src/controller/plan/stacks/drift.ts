import { SKEP } from '../../../model/commands.ts';
import { formatUtcTime } from '../../../model/iso-time.ts';
import type { Difference } from '../../../model/plan.ts';
import type { StackRecord } from '../../../model/stack.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { REPLICAS_FIELD } from '../../../model/swarm/spec-fields.ts';
import type { LiveSituation } from '../situation.ts';
import { inheritedDrift, inheritedDriftHold, refreshBaseline } from './baseline.ts';
import { differingFields, isComparable, pairsOf } from './comparison.ts';
import { deploy, isScheduledJobRunning } from './deploying.ts';
import { servicesOf } from './differences.ts';
import { backoffKeyOf, remainingBackoffMs, STACK_RECHECK_MS, type StackPlan, type StackSituation } from './verdict.ts';

/** Services that differ from their files although the files did not change. */

/** The first mismatch may be a manual change right after the deployment. After the second, redeploying is futile. */
const MAX_MISMATCHES = 2;

interface Drifted {
  readonly name: string;
  /** Null if the service is missing. Empty if the fields are unknown. */
  readonly fields: readonly string[] | null;
  /** Consecutive deployments that left this difference. 0 if the service changed after the last one. */
  readonly mismatches: number;
}

/**
 * Includes services with a different version, because Docker forgets a rollback if the service is changed during it.
 */
function driftedServices(one: StackSituation, note: StackRecord): readonly Drifted[] {
  return one.desired.services.flatMap((declared): readonly Drifted[] => {
    const { name, hash } = declared;
    const service = one.seen.find((other) => other.name === name);
    if (!service) return [{ name, fields: null, mismatches: 0 }];
    const isUnchanged =
      service.labels[LABEL.deployed] === hash && (service.deployment?.specHash ?? '') === note.services[name];
    const mismatches = note.mismatches?.[name];
    if (isUnchanged && mismatches === undefined) return [];
    const fields = differingFields(declared, service, one, note.verified?.[name]);
    return [{ name, fields, mismatches: isUnchanged ? (mismatches ?? 0) : 0 }];
  });
}

function describe(drifted: readonly Drifted[]): string {
  const list = (heading: string, some: readonly Drifted[]): readonly string[] => {
    const items = some.map(({ name, fields }) =>
      fields === null ? `${name} is missing` : fields.length > 0 ? `${name} (${fields.join(', ')})` : name,
    );
    return items.length > 0 ? [`${heading}: ${items.join(', ')}`] : [];
  };
  const changed = drifted.filter(({ mismatches }) => mismatches === 0);
  const uncorrected = drifted.filter(({ mismatches }) => mismatches > 0);
  return [...list('changed manually', changed), ...list('still different after the deployment', uncorrected)].join(
    '; ',
  );
}

/** Returns null if no service has drifted. */
export function evaluateDrift(one: StackSituation, note: StackRecord): StackPlan | null {
  const { look, desired, at, declared } = one;
  const inherited = inheritedDrift(one, note);
  const drifted = driftedServices(one, note).filter(({ name }) => !inherited?.names.includes(name));
  const isUpdating = one.seen.some((service) => service.updating && !hasUnschedulableTask(service.id, at));
  const count = at.record.corrections[backoffKeyOf({ stack: look.name, hash: desired.hash })]?.count ?? 0;
  const report = (difference: string, answer: string) => ({ what: `stack ${look.name}`, difference, answer, count });
  if (declared.drift === 'Report' && inherited) {
    const why = describe([...drifted, { name: inherited.what, fields: [], mismatches: 0 }]);
    return { state: 'Drifted', because: why, drift: report(why, ONLY_REPORTED) };
  }
  if (drifted.length === 0 || (isUpdating && !note.isClean))
    return inherited && { ...inheritedDriftHold(inherited), drift: report(inherited.what, 'held for confirmation') };
  const why = describe(drifted);
  const hint = drifted.some((service) => mayBeScaled(service, one)) ? AUTOSCALER_HINT : '';
  if (declared.drift === 'Report') return { state: 'Drifted', because: why, drift: report(why, ONLY_REPORTED + hint) };
  const waiting = (answer: string, recheckMs?: number): StackPlan => ({
    ...{ state: 'Drifted', because: `${why}; ${answer}`, drift: report(why, answer) },
    ...(recheckMs !== undefined && { recheckMs }),
  });
  const names = drifted.flatMap(({ name, mismatches }) => (mismatches < MAX_MISMATCHES ? name : []));
  if (names.length === 0)
    return waiting(`the engine may not support the setting: correct the file, or run ${SKEP.retry('NAME')}`);
  if (isUpdating || names.some((name) => isScheduledJobRunning(name, one)))
    return waiting(`skep redeploys the stack after the current ${isUpdating ? 'update' : 'run'}`, STACK_RECHECK_MS);
  const dueMs = remainingBackoffMs(look.name, desired.hash, at);
  if (dueMs > 0) return waiting(`skep redeploys the stack at ${formatUtcTime(at.now + dueMs)}${hint}`, dueMs);
  const correction = deploy(one, names, why, note);
  if (correction.state === 'Held') return { ...correction, drift: report(why, 'the correction is held') };
  return { ...correction, isAgain: true, drift: report(why, `skep redeploys the stack${hint}`) };
}

const ONLY_REPORTED = 'not corrected because drift is Report';
const AUTOSCALER_HINT = `; if an autoscaler sets the replicas, add the label ${LABEL.replicas}: live to the file`;

const mayBeScaled = ({ name, fields }: Drifted, one: StackSituation): boolean =>
  fields?.includes(REPLICAS_FIELD) || one.seen.some((service) => service.name === name && !isComparable(service, one));

/** An update with such a task never ends, so skep does not wait for it. */
const hasUnschedulableTask = (id: string, { swarm }: LiveSituation): boolean =>
  swarm.tasks.some(
    ({ serviceId, state, desired }) => serviceId === id && state === 'pending' && desired !== 'shutdown',
  );

/**
 * Drift for the user-facing diff, in any stack state. `serviceDifferences` lists missing services and other versions.
 */
export function driftDifferences(at: LiveSituation): readonly Difference[] {
  return at.stacks.flatMap((look): readonly Difference[] => {
    const declared = at.desired.spec.spec.stacks?.find(({ name }) => name === look.name);
    if (!declared || !look.desired?.ok) return [];
    const one = { look, declared, desired: look.desired.value, seen: servicesOf(look.name, at.swarm), at };
    const before = at.record.deployments?.[look.name];
    const note = before && refreshBaseline(one, before);
    const drifted = note ? driftedServices(one, note).filter(({ name }) => name in note.services) : [];
    const inherited = inheritedDrift(one, note)?.names ?? [];
    return pairsOf(one).flatMap(([wanted, service]): readonly Difference[] => {
      const { name, hash } = wanted;
      const isDrifted = inherited.includes(name) || drifted.some((other) => other.name === name);
      if (!isDrifted || service.labels[LABEL.deployed] !== hash) return [];
      const fields = differingFields(wanted, service, one, note?.verified?.[name]);
      const what = `differs from its files${fields.length > 0 ? `: ${fields.join(', ')}` : ''}`;
      return declared.drift === 'Report'
        ? [{ sign: '!', subject: `service ${name}`, change: `${what}; ${ONLY_REPORTED}` }]
        : [{ sign: '~', subject: `service ${name}`, change: what }];
    });
  });
}
