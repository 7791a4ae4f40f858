import { volatileDataAdvice, volatileDataOf } from '../../../../model/data/volatile-data.ts';
import { nodesRunning } from '../../../../model/data/volume-locations.ts';
import type { StackRecord } from '../../../../model/stack-record.ts';
import { isDiscarded } from '../../../../model/swarm/local-data-item.ts';
import type { DataFinding } from '../../data/change.ts';
import { differingFields, isComparable, servicePairsOf } from '../diff/comparison.ts';
import type { StackSituation } from '../stack-plan.ts';

/** Docker changes these without replacing a task. */
const SERVICE_FIELDS = ['deploy.labels', 'deploy.update_config', 'deploy.rollback_config'];

/**
 * Reports each running database among these services that the deployment would wipe: its data is on an anonymous
 * volume, which a new task does not inherit. Skips a service whose data is declared disposable, or whose change
 * replaces no task.
 */
export function volatileTaskFindings(
  stack: StackSituation,
  names: readonly string[],
  record: StackRecord | undefined,
): readonly DataFinding[] {
  return servicePairsOf(stack).flatMap(([declared, service]) => {
    const { name } = service;
    const directory = volatileDataOf(service);
    const isRunning = nodesRunning(service, stack.situation.swarm).length > 0;
    if (!directory || !names.includes(name) || !isRunning || isDiscarded(declared.storage?.labels)) return [];
    const fields = differingFields(declared, service, stack, record?.verified?.[name]);
    // A new registry login replaces tasks.
    const isKnown = isComparable(service, stack) && !stack.declared.registryAuth;
    if (isKnown && fields.every((field) => SERVICE_FIELDS.includes(field))) return [];
    const { text: advice, command } = volatileDataAdvice(stack.situation.record.cluster, service, directory);
    return {
      subject: `replace the task of ${name} with ${declared.hash}`,
      problem: `the deployment replaces the task of ${name}, which deletes its database, because ${directory} is on an anonymous volume`,
      advice,
      command,
    };
  });
}
