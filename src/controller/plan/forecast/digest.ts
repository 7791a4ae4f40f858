import type { DataWork } from '../../../model/data/data-work.ts';
import { sha256 } from '../../../model/hash.ts';
import { type Step, stepKeyOf } from '../../../model/step.ts';

/** The digest of a forecast. Pipelines and status files store it, so equal plans have equal digests in every version. */
export const digestOf = (batches: readonly (readonly Step[])[]): string =>
  sha256(batches.map((batch) => batch.map(digestInputOf).sort().join('\n')).join('\n\n')).slice(0, 12);

/**
 * The text that released versions hashed for a step. It is never shown, and must not be reworded. Newer kinds of step
 * use their key.
 */
function digestInputOf(step: Step): string {
  switch (step.kind) {
    case 'write-record':
      return 'write the record';
    case 'ensure-infrastructure':
      return 'set up what carries the machines';
    case 'follow-ports':
      if (step.ports.length === 0) return 'correct which ports lead to the nodes';
      return `lead published ports to the nodes: ${step.ports.map((port) => port.split('@')[0]).join(', ')}`;
    case 'grow-pool':
      if (step.arePreexisting) return `take ${step.machines.map((m) => m.id).join(', ')} into ${step.pool}`;
      return `make ${step.machines.length} machine${step.machines.length === 1 ? '' : 's'} in ${step.pool}: ${step.machines.map((m) => m.id).join(', ')}`;
    case 'start-machine':
      return `${step.isRetriedCreation ? 'make' : 'start'} ${step.machine}`;
    case 'stop-machine':
      return `stop ${step.machine}`;
    case 'change-instance':
      return `${step.change} ${step.machine}`;
    case 'delete-disk':
      return `delete ${step.volume}`;
    case 'load-image':
      return `load ${step.image} into ${step.machine}`;
    case 'init-swarm':
      return `start the swarm on ${step.machine}`;
    case 'force-new-cluster':
      return `make ${step.machine} the only manager of its swarm`;
    case 'set-swarm':
      return 'set the options of the swarm';
    case 'join':
      return `bring ${step.machine} into the swarm as a worker`;
    case 'set-node':
      if (step.availability === 'active') return `make ${step.hostname} active, with its labels`;
      return `${step.availability} ${step.hostname}`;
    case 'promote':
      return `promote ${step.hostname}`;
    case 'demote':
      return `demote ${step.hostname}`;
    case 'leave':
      return `take ${step.machine} out of the swarm`;
    case 'remove-machine':
      return step.isPreexisting ? `take ${step.machine} out of service` : `remove machine ${step.machine}`;
    case 'remake-machine':
      return `bring ${step.machine} up to date`;
    case 'restart-machine':
      return `restart ${step.machine}`;
    case 'repair-network':
      return `repair the network of ${step.machine}`;
    case 'repair-forwarding-entries':
      return `restore on ${step.machine} where ${step.entries.length === 1 ? 'a task is' : `${step.entries.length} tasks are`}`;
    case 'remove-images':
      return `remove ${step.images.length} unused image${step.images.length === 1 ? '' : 's'} from ${step.machine}`;
    case 'remove-member':
      return `remove member ${step.hostname}${step.force ? ' by force' : ''}`;
    case 'constrain-service':
      return step.on
        ? `move service ${step.name} off ${step.hostname ?? step.node}`
        : `let service ${step.name} run on ${step.hostname ?? 'all nodes'} again`;
    case 'place-service':
      if (step.to.replicas === 0) return `stop service ${step.name}`;
      return `${step.to.replicas === undefined ? 'keep' : 'start'} service ${step.name}${step.to.home ? ` on ${step.to.home}` : ''}`;
    case 'restart-service':
      return `restart the tasks of service ${step.name}`;
    case 'rebalance-service':
      return `spread service ${step.name} anew`;
    case 'run-job':
      return `run job ${step.name}`;
    case 'check-deployment':
      return `check stack ${step.stack}`;
    case 'deploy':
      return `deploy stack ${step.stack}`;
    case 'save-release':
      return `save stack ${step.stack}`;
    case 'clean-deployment':
      return `remove what stack ${step.stack} no longer needs`;
    case 'renew-login':
      return `send the registry login to ${step.services.join(', ')}`;
    case 'remove-deployment':
      return `remove stack ${step.stack}`;
    case 'begin-data-work':
      return workInputOf(step.work);
    case 'end-data-work':
      return `remove the container of a backup from ${step.machine}`;
    case 'destroy-infrastructure':
      return 'remove what carried the machines';
    case 'forget-record':
      return 'remove the record';
    default:
      return Object.values(stepKeyOf(step)).join(' ');
  }
}

/** The hashed text for a step that starts work on a service's data. It must not be reworded: see `digestInputOf`. */
function workInputOf({ service, act }: DataWork): string {
  switch (act.kind) {
    case 'backup':
      return `back up ${service}`;
    case 'copy':
      return `copy the data of ${service}`;
    case 'aside':
      return `put the old data of ${service} aside`;
    case 'undo':
      return `take back the restore of ${service}`;
    case 'prove':
      return `try to restore the last backup of ${service}`;
    case 'forget':
      return `remove ${act.backups.length} old backup${act.backups.length === 1 ? '' : 's'} of ${service}`;
    default:
      return `${act.kind} ${service}`;
  }
}
