import type { RenderedStack } from '../../compose/rendered-stack.ts';
import { ONLY_VALUES_CHANGED } from '../../controller/plan/stacks/diff/changed-fields.ts';
import { composeKeyOf } from '../../model/compose-key.ts';
import { userOf } from '../../model/data/data-users.ts';
import type { Difference } from '../../model/plan.ts';
import { isSameJson } from '../../model/same-json.ts';
import { STACK_LABEL } from '../../model/stack.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { ServiceView } from '../../model/swarm/swarm-view.ts';
import type { DeployPlan } from './deploy-plan.ts';
import { taskHashOf } from './task-hash.ts';

/**
 * The planner's differences for one stack. The planner never compares the values of variables, so the names of those
 * that change are added from the version that each service runs. Pure.
 */

export interface PlannedServiceChange {
  /** As in the Compose file. */
  readonly service: string;
  /** `update` restarts no task. `run` is a job that runs again. */
  readonly action: 'create' | 'restart' | 'update' | 'run' | 'remove';
  /** Never a variable's value. May be empty. */
  readonly reason: string;
}

/** @param versions from `readRunningVersions` */
export function serviceChangesOf(
  plan: DeployPlan,
  differences: readonly Difference[],
  live: readonly ServiceView[],
  versions: ReadonlyMap<string, RenderedStack>,
): readonly PlannedServiceChange[] {
  const { stack, rendered, previous } = plan;
  return differences.flatMap(({ sign, subject, change, detail }): PlannedServiceChange | [] => {
    const desired = rendered.desired.services.find(({ name }) => subject === `service ${name}`);
    const running = live.find(
      ({ name, labels }) => subject === `service ${name}` && labels[STACK_LABEL] === stack.name,
    );
    const changed = desired ?? running;
    if (!changed) return [];
    const service = composeKeyOf(changed.name, stack.name);
    if (!desired) return { service, action: 'remove', reason: running ? describeRetainedData(running) : '' };
    if (sign === '+') return { service, action: 'create', reason: detail ?? '' };
    const isPreviousLive = previous?.desired.services.some(({ hash }) => hash === running?.labels[LABEL.deployed]);
    const keepsTasks =
      desired.job ||
      (previous && isPreviousLive && taskHashOf(previous.file, service) === taskHashOf(rendered.file, service));
    const action = desired.isOneShot ? 'run' : keepsTasks ? 'update' : 'restart';
    return {
      service,
      action,
      reason: withValueChanges(detail ?? change, service, versions.get(desired.name), plan),
    };
  });
}

/** Removing a service deletes none of its named volumes and host directories. */
function describeRetainedData(service: ServiceView): string {
  const { writes } = userOf(service);
  return writes.length > 0 ? `its data stays in ${writes.join(', ')}` : '';
}

const changedKeys = (a: object = {}, b: object = {}): readonly string[] =>
  Object.keys({ ...a, ...b }).filter((key) => !isSameJson(Reflect.get(a, key), Reflect.get(b, key)));

/** Whether a field of a service, or of its `deploy`, may change although its text does not. The planner names the image. */
const isInterpolated = (field: string, service: string, { written }: RenderedStack): boolean =>
  !/^(image|build)$/.test(field) &&
  (written?.[service] ?? []).some((one) => JSON.stringify([one[field], Object(one.deploy)[field]]).includes('$'));

/** @param written the planner's description of what has changed in the text of the Compose files */
function withValueChanges(
  written: string,
  service: string,
  running: RenderedStack | undefined,
  { previous, rendered }: DeployPlan,
): string {
  const from = running?.file.services[service];
  const to = rendered.file.services[service];
  if (!from || !to) return `${written} (its values may change too: skep cannot read the version that runs)`;
  // A saved deployment lacks the fields that Docker ignores, and may have resolved the tag.
  const isComparable = (key: string): boolean => running === previous || !/^(build|image|x-.*)$/.test(key);
  const keys = [...changedKeys(from, to), ...changedKeys(from.deploy, to.deploy)].filter(
    (key) => key !== 'environment' && key !== 'deploy' && isComparable(key),
  );
  // If the text is the same, a variable, a route or the edition has changed the translation.
  const fields =
    written === ONLY_VALUES_CHANGED
      ? keys
      : [...keys.filter((key) => isInterpolated(key, service, rendered) && !written.includes(key)), written];
  const named = fields.flatMap((text) => /variables? (.*)/.exec(text)?.[1]?.split(/,? /) ?? []);
  const variables = changedKeys(from.environment, to.environment).filter((name) => !named.includes(name));
  const noun = named.length > 0 ? '' : variables.length > 1 ? 'variables ' : 'variable ';
  return [...fields, ...(variables.length > 0 ? [noun + variables.join(', ')] : [])].join(', ') || written;
}
