import type { Desired } from '../../../model/desired.ts';
import { clearedBy, losingData } from '../../../model/diagnosis.ts';
import type { Hold } from '../../../model/hold.ts';
import type { Machine, Observed } from '../../../model/observed.ts';
import { traitsOf } from '../../../model/provider-traits.ts';

const MAX_NAMED_MACHINES = 3;

/**
 * The machines that show that a cluster without a record once had one, because skep writes the record before it creates
 * any. Servers that a spec lists existed before skep.
 */
export const machinesOfLostRecord = ({ namedBy }: Desired, { infrastructure }: Observed): readonly Machine[] =>
  namedBy !== 'document' && infrastructure.ok ? infrastructure.value.machines : [];

/** Whether the machine is known to have neither swarm state nor data, as after an interrupted creation. */
const isBlank = ({ neverStarted, engine, localData }: Machine): boolean =>
  neverStarted || (engine?.swarm === 'inactive' && !engine.holdsSwarm && !localData?.length);

/**
 * The hold for a cluster whose record is lost while its swarm cannot be observed. A new record would name no swarm, so
 * skep would take the machines for failed boots and remove them. Null if a record may be written.
 */
export function missingRecordHold(desired: Desired, observed: Observed): Hold | null {
  const { swarm, recordTable: table } = observed;
  const {
    untaggedMachines = [],
    poolsDeletion,
    shared,
  } = observed.infrastructure.ok ? observed.infrastructure.value : {};
  const ids = [
    ...machinesOfLostRecord(desired, observed).flatMap((machine) => (isBlank(machine) ? [] : machine.id)),
    ...untaggedMachines,
  ];
  // A group does not list a detached manager, so its stack is evidence too.
  const hasManagersStack = poolsDeletion !== undefined && shared?.state !== 'absent';
  if ((ids.length === 0 && !hasManagersStack) || (swarm.ok && swarm.value !== null)) return null;
  const more = ids.length > MAX_NAMED_MACHINES ? ` and ${ids.length - MAX_NAMED_MACHINES} more` : '';
  const evidence =
    ids.length > 0 ? `machines (${ids.slice(0, MAX_NAMED_MACHINES).join(', ')}${more})` : 'a stack for its managers';
  const stuck = untaggedMachines.length > 0 ? shared?.stuck : undefined;
  const store = table ? `the DynamoDB table ${table}` : traitsOf(desired.spec).recordLocation;
  return {
    reason: 'SwarmUnreachable',
    what: 'all changes',
    why: `the cluster record is missing from ${store}, but the cluster has ${evidence}, and skep cannot observe their swarm${stuck ? `; ${stuck.why}` : ''}`,
    ...clearedBy(
      ...(stuck?.nextSteps ?? []),
      table && 'if the cluster was created with another table, start the controller with that name in SKEP_TABLE',
      table &&
        'if the table lost its items, restore them from its point-in-time recovery, as in docs/guides/table.md#restore-lost-items',
      `start any manager that is stopped${hasManagersStack ? ', and attach any that is detached' : ''}: skep rebuilds the record once the swarm responds`,
      ...(poolsDeletion ?? [
        losingData(
          'or delete the machines, which loses the swarm and their volumes: skep then creates the cluster again',
        ),
      ]),
    ),
  };
}
