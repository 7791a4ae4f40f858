import { never } from '../base/result.ts';
import { type DataWork, describeWork } from './data/data-work.ts';
import type { ImageCheck } from './data/image-check.ts';
import type { MachineId, NodeId } from './ids.ts';
import type { InstanceChange } from './instance.ts';
import type { FaultyEntry } from './network.ts';
import type { Placement } from './policy/pinned-node.ts';
import type { ClusterRecord } from './record.ts';
import type { ImageCopy } from './shipped-images.ts';
import type { ImagePull, LiveSettings } from './stack.ts';
import type { KnownSecurity } from './swarm/swarm-security.ts';
import type { Availability, NewSwarmOptions, SwarmUpdate } from './swarm/swarm-view.ts';

/** A machine to create, with every value that is fixed at creation. */
export interface MachineRequest {
  readonly id: MachineId;
  readonly pool: string;
  readonly zone: string;
  readonly hash: string;
  /** The required address, when replacing another machine. If omitted, any free address. */
  readonly address?: string;
}

/**
 * One side effect, described as data. It is safe to repeat. Versions are those observed at planning time. `why` is
 * human-readable.
 */
export type Step = { readonly why: string } & (
  | { readonly kind: 'write-record'; readonly next: ClusterRecord; readonly seenRevision: number | null }
  | {
      readonly kind: 'ensure-infrastructure';
      readonly forwardTo: readonly string[];
      /** The digests of held changes that an operator confirmed. */
      readonly confirmed?: readonly string[];
      /** The stacks that wait for an operator, and are not updated. */
      readonly heldStacks?: readonly string[];
    }
  /** Forwards exactly these ports, such as `8080/tcp`, to the nodes at `forwardTo`. */
  | { readonly kind: 'follow-ports'; readonly ports: readonly string[]; readonly forwardTo: readonly string[] }
  | {
      readonly kind: 'grow-pool';
      readonly pool: string;
      /** The pool's size after this step, including machines that are still leaving. */
      readonly count: number;
      /** If the provider names machines, these names are only placeholders. */
      readonly machines: readonly MachineRequest[];
      /** True if the machines already exist, and skep only puts them into service. */
      readonly arePreexisting?: true;
    }
  /** `isRetriedCreation`: retries a creation that the provider refused. */
  | { readonly kind: 'start-machine'; readonly machine: MachineId; readonly isRetriedCreation?: true }
  /** `setsAside`: the engine next starts outside any swarm, and its old swarm state stays on disk. */
  | { readonly kind: 'stop-machine'; readonly machine: MachineId; readonly setsAside?: true }
  | { readonly kind: 'change-instance'; readonly machine: MachineId; readonly change: InstanceChange }
  /** Deletes a disk that outlived its machine. */
  | { readonly kind: 'delete-disk'; readonly volume: string }
  | { readonly kind: 'load-image'; readonly machine: MachineId; readonly image: string }
  | { readonly kind: 'init-swarm'; readonly machine: MachineId; readonly options: NewSwarmOptions }
  /** Continues the swarm with this manager alone, preserving `security`. */
  | { readonly kind: 'force-new-cluster'; readonly machine: MachineId; readonly security: KnownSecurity }
  | { readonly kind: 'set-swarm'; readonly version: number; readonly options: SwarmUpdate }
  | { readonly kind: 'join'; readonly machine: MachineId; readonly through: MachineId }
  | {
      readonly kind: 'set-node';
      readonly node: NodeId;
      readonly version: number;
      readonly hostname: string;
      readonly availability: Availability;
      readonly labels: Readonly<Record<string, string>>;
    }
  | { readonly kind: 'promote'; readonly node: NodeId; readonly version: number; readonly hostname: string }
  | { readonly kind: 'demote'; readonly node: NodeId; readonly version: number; readonly hostname: string }
  | { readonly kind: 'leave'; readonly machine: MachineId }
  /** `isPreexisting`: the machine existed before skep, so neither it nor its disk is deleted. */
  | { readonly kind: 'remove-machine'; readonly machine: MachineId; readonly isPreexisting?: true }
  /** Updates a drained machine in place to match the spec. */
  | { readonly kind: 'remake-machine'; readonly machine: MachineId }
  /** Reboots a drained server, once for each `at`, and tests its engine when it is back up. */
  | { readonly kind: 'restart-machine'; readonly machine: MachineId; readonly at: number }
  /** Repairs a server's FDB and neighbor entries for tasks on other servers. */
  | {
      readonly kind: 'repair-forwarding-entries';
      readonly machine: MachineId;
      readonly entries: readonly FaultyEntry[];
    }
  /** Repairs a server's load balancers or neighbor tables. `faults` are the keys of network faults. */
  | {
      readonly kind: 'repair-network';
      readonly machine: MachineId;
      readonly node: NodeId;
      readonly faults: readonly string[];
    }
  | { readonly kind: 'remove-images'; readonly machine: MachineId; readonly images: readonly string[] }
  | {
      readonly kind: 'remove-member';
      readonly node: NodeId;
      readonly hostname: string;
      readonly force: boolean;
      /** If set, the node is drained with these labels just before its removal. */
      readonly drained?: Pick<Extract<Step, { kind: 'set-node' }>, 'version' | 'labels'>;
    }
  | {
      /** Adds (`on`) or removes the constraint that keeps a service off a node. */
      readonly kind: 'constrain-service';
      readonly service: string;
      readonly name: string;
      readonly version: number;
      readonly node: NodeId;
      /** Omitted if the swarm no longer lists the node. */
      readonly hostname?: string;
      readonly on: boolean;
    }
  | {
      /** Changes a service's pinned node, its replica count, or both in one update. */
      readonly kind: 'place-service';
      readonly service: string;
      readonly name: string;
      readonly version: number;
      readonly to: Placement;
      /** The update waits while this machine still runs a container of the service. */
      readonly afterExitOn?: MachineId;
      /** With `afterExitOn`: when skep stopped the service, if the record has that. */
      readonly stoppedAt?: number;
      /** Only in a forecast: the step stands for a whole move, whose verification takes at least `verifyMs`. */
      readonly withData?: {
        readonly from: string;
        readonly services: readonly string[];
        readonly volumes: readonly string[];
        readonly verifyMs: number;
      };
    }
  /** Docker replaces the tasks one at a time, which refreshes what other servers and the scheduler know about them. */
  | { readonly kind: 'restart-service'; readonly service: string; readonly name: string; readonly version: number }
  /** Docker restarts all the service's tasks, which redistributes them. */
  | { readonly kind: 'rebalance-service'; readonly service: string; readonly name: string; readonly version: number }
  | {
      /** Runs a job for the scheduled time `due` (ISO 8601). */
      readonly kind: 'run-job';
      readonly service: string;
      readonly name: string;
      readonly version: number;
      readonly due: string;
      readonly replicas: number;
    }
  /** Has nodes pull the new images of a deployment. Changes no service. */
  | {
      readonly kind: 'check-deployment';
      readonly stack: string;
      readonly hash: string;
      readonly services: readonly string[];
      readonly pulls: readonly ImagePull[];
    }
  | {
      readonly kind: 'deploy';
      readonly stack: string;
      /** The hash of the deployment as desired. */
      readonly hash: string;
      /** Deploys only these, because after a registry login change a deployment also restarts unchanged services. */
      readonly services: readonly string[];
      readonly kept: LiveSettings;
      /** Services of the stack that are removed first, because another one takes over their port or volume. */
      readonly first: readonly string[];
      /** The `services` to force-restart, because Docker no longer starts their tasks by itself. */
      readonly forceRestart?: readonly string[];
      /** The `services` that were deployed before and are now missing from the stack. */
      readonly missing?: readonly string[];
      /** Service → the image to restore, where the docker client would keep the running one. */
      readonly images?: Readonly<Record<string, string>>;
      /** The `services` whose running version first gets the pin in `kept`, in case of a rollback. */
      readonly pinFirst?: readonly string[];
      /**
       * The one-shot jobs among `services` → their version index as seen, or 0. A job that has been updated to the desired
       * version since then is skipped, because it would run again.
       */
      readonly jobs?: Readonly<Record<string, number>>;
      /** In a rollback: the hash of the saved release that replaces the stack's files. */
      readonly release?: string;
      /** True: `release` is the hash of a version of the step's only service, which any saved deployment may have. */
      readonly isWithdrawal?: true;
    }
  /** Removes the pin of a deployment from these services. Restarts no task. */
  | {
      readonly kind: 'unpin-services';
      readonly stack: string;
      readonly hash: string;
      readonly services: readonly string[];
      /** Service → its version index as seen. A service that changed since then keeps its pin. */
      readonly versions: Readonly<Record<string, number>>;
    }
  /** Removes these services of a stack, then its configs, secrets and networks that nothing uses. */
  | {
      readonly kind: 'clean-deployment';
      readonly stack: string;
      readonly hash: string;
      readonly services: readonly string[];
      /** The hashes of the earlier releases to retain, with their configs and secrets. If omitted, all. */
      readonly keep?: readonly string[];
      /** As in `deploy`. Without it, the step saves the deployment as a release. */
      readonly release?: string;
    }
  /** Saves a healthy deployment that an earlier version of skep finished, so that a rollback can return to it. */
  | { readonly kind: 'save-release'; readonly stack: string; readonly hash: string }
  /** Sends the registry login to services whose nodes could not pull an image. Restarts no running task. */
  | {
      readonly kind: 'renew-login';
      readonly stack: string;
      readonly hash: string;
      readonly services: readonly string[];
    }
  | { readonly kind: 'remove-deployment'; readonly stack: string; readonly hash: string }
  /** Runs in a container on this machine. Later observations report the progress. */
  | { readonly kind: 'begin-data-work'; readonly machine: MachineId; readonly work: DataWork }
  /** Only an optimization: a later `begin-data-work` with the same work ID starts faster. */
  | { readonly kind: 'prepare-data-work'; readonly machine: MachineId; readonly work: DataWork }
  | { readonly kind: 'end-data-work'; readonly machine: MachineId }
  /** Has the destination of a move pull the images of its services, in the background. */
  | { readonly kind: 'pull-images'; readonly machine: MachineId; readonly check: ImageCheck }
  /** Lists the backup repository from this machine, in the background. */
  | { readonly kind: 'list-backups'; readonly machine: MachineId }
  /** Copies shipped images between nodes, and removes unused ones, in the background. */
  | {
      readonly kind: 'supply-images';
      readonly copies: readonly ImageCopy[];
      readonly removals: readonly { readonly machine: MachineId; readonly image: string }[];
    }
  | { readonly kind: 'destroy-infrastructure' }
  | { readonly kind: 'forget-record'; readonly seenRevision: number }
);

export type StepKind = Step['kind'];
/** These steps run in the background. The next observation reports their result. */
export type StackStep = Extract<
  Step,
  {
    readonly kind:
      | 'check-deployment'
      | 'deploy'
      | 'clean-deployment'
      | 'save-release'
      | 'renew-login'
      | 'unpin-services'
      | 'remove-deployment';
  }
>;

/** A deployment starts with its check, if it needs one. A rollback is part of the deployment that it undoes. */
export const startsDeployment = (step: Step): step is Extract<Step, { readonly kind: 'check-deployment' | 'deploy' }> =>
  step.kind === 'check-deployment' || (step.kind === 'deploy' && step.release === undefined);

/** The reason for a record write that only persists observed state. */
export const OBSERVATION_ONLY_REASON = 'observed state changed';

/** Identifies a step across reconciliations, regardless of its versions and its description. */
export interface StepKey {
  readonly kind: string;
  /** Omitted if the step acts on the whole cluster. */
  readonly target?: string | undefined;
}

/** The kinds that have another name in status files, plans and events. Those names are released, and cannot change. */
const PUBLISHED_KINDS: Partial<Record<StepKind, string>> = {
  'ensure-infrastructure': 'ensure-carriers',
  'destroy-infrastructure': 'destroy-carriers',
  'repair-forwarding-entries': 'mend-way',
};

/** The kind of a step as users and stored files see it. */
export const publishedKindOf = ({ kind }: Step): string => PUBLISHED_KINDS[kind] ?? kind;

export function stepKeyOf(step: Step): StepKey {
  const target = targetOf(step);
  return { kind: publishedKindOf(step), ...(target !== undefined && { target }) };
}

export function isSameStep(key: StepKey | undefined, step: Step): boolean {
  return key?.kind === publishedKindOf(step) && key.target === targetOf(step);
}

function targetOf(step: Step): string | undefined {
  if ('machines' in step) return step.machines.map(({ id }) => id).join(' ');
  if ('work' in step) return step.work.service;
  if ('image' in step) return `${step.machine} ${step.image}`;
  if ('machine' in step) return step.machine;
  if (step.kind === 'delete-disk') return step.volume;
  if ('name' in step) return step.name;
  if ('hostname' in step) return step.hostname;
  return 'stack' in step ? step.stack : undefined;
}

/** Describes a step in the present tense: `starts demo-web-k5ta`. Without the s, it would read as an instruction. */
export const describeStepPresent = (step: Step): string =>
  describeStep(step).replace(/^\w+/, (verb) => (verb === 'copy' ? 'copies' : `${verb}s`));

/** Describes a step that is in progress: `starting demo-web-k5ta`. A short verb, such as `stop`, doubles its last letter. */
export const describeStepProgressive = (step: Step): string =>
  describeStep(step).replace(
    /^\w+/,
    (verb) => `${verb.replace(/^[^aeiou]+[aeiou]([^aeiouwxy])$/, '$&$1').replace(/e$/, '')}ing`,
  );

/** Describes a step in the past tense: `started demo-web-k5ta`. */
export const describeStepPast = (step: Step): string =>
  describeStep(step).replace(/^\w+/, (verb) => IRREGULAR_PAST[verb] ?? `${verb.replace(/e$/, '')}ed`);

const IRREGULAR_PAST: Readonly<Record<string, string>> = { make: 'made', take: 'took' };

/** Describes a step for use after "could not": `start demo-web-k5ta`. It starts with a regular verb, to which callers append an s. */
export function describeStep(step: Step): string {
  switch (step.kind) {
    case 'write-record':
      return 'update the cluster record';
    case 'ensure-infrastructure':
      return 'provision the cluster infrastructure';
    case 'follow-ports':
      if (step.ports.length === 0) return 'update port forwarding to the nodes';
      return `forward published ports to the nodes: ${step.ports.map((port) => port.split('@')[0]).join(', ')}`;
    case 'grow-pool':
      if (step.arePreexisting) return `add ${step.machines.map((m) => m.id).join(', ')} to pool ${step.pool}`;
      return `create ${step.machines.length} machine${step.machines.length === 1 ? '' : 's'} in ${step.pool}: ${step.machines.map((m) => m.id).join(', ')}`;
    case 'start-machine':
      return `${step.isRetriedCreation ? 'create' : 'start'} ${step.machine}`;
    case 'stop-machine':
      return `stop ${step.machine}`;
    case 'change-instance':
      if (step.change === 'mark-healthy') return `clear the Unhealthy mark of ${step.machine} in Auto Scaling`;
      return `${step.change === 'protect' ? 'enable' : 'disable'} termination protection for ${step.machine} and its disk`;
    case 'delete-disk':
      return `delete the EBS volume ${step.volume}`;
    case 'load-image':
      return `load ${step.image} into ${step.machine}`;
    case 'init-swarm':
      return `initialize the swarm on ${step.machine}`;
    case 'force-new-cluster':
      return `make ${step.machine} the only manager of its swarm`;
    case 'set-swarm':
      return 'update the swarm options';
    case 'join':
      return `join ${step.machine} to the swarm as a worker`;
    case 'set-node':
      if (step.availability === 'active') return `set ${step.hostname} to Active, with its labels`;
      return `${step.availability} ${step.hostname}`;
    case 'promote':
      return `promote ${step.hostname}`;
    case 'demote':
      return `demote ${step.hostname}`;
    case 'leave':
      return `remove ${step.machine} from the swarm`;
    case 'remove-machine':
      return step.isPreexisting ? `take ${step.machine} out of service` : `remove machine ${step.machine}`;
    case 'remake-machine':
      return `upgrade ${step.machine} in place`;
    case 'restart-machine':
      return `restart ${step.machine}`;
    case 'repair-forwarding-entries':
      return `restore FDB entries on ${step.machine} for ${step.entries.length === 1 ? 'a task' : `${step.entries.length} tasks`}`;
    case 'repair-network':
      return `repair Docker's networking on ${step.machine}`;
    case 'remove-images':
      return `remove ${step.images.length} unused image${step.images.length === 1 ? '' : 's'} from ${step.machine}`;
    case 'remove-member':
      return `remove swarm node ${step.hostname}${step.force ? ' (forced)' : ''}`;
    case 'constrain-service':
      return step.on
        ? `move service ${step.name} off ${step.hostname ?? step.node}`
        : `let service ${step.name} run on ${step.hostname ?? 'all nodes'} again`;
    case 'place-service':
      if (step.withData)
        return `move ${step.withData.services.join(' and ')} with ${step.withData.volumes.join(', ')} to ${step.to.home}`;
      if (Object.keys(step.to).length === 0) return `resume the update of service ${step.name}`;
      if (step.to.replicas === 0) return `stop service ${step.name}`;
      if (step.to.replicas === undefined && step.to.home === null) return `unpin service ${step.name}`;
      return `${step.to.replicas === undefined ? 'pin' : 'start'} service ${step.name}${step.to.home ? ` on ${step.to.home}` : ''}`;
    case 'restart-service':
      return `restart the tasks of service ${step.name}`;
    case 'rebalance-service':
      return `rebalance service ${step.name}`;
    case 'run-job':
      return `run job ${step.name}`;
    case 'check-deployment':
      return `check the new version of stack ${step.stack}`;
    case 'deploy':
      if (step.first?.length && step.services.length === 0) return `remove service ${step.first.join(', ')}`;
      return `${step.release ? 'revert' : 'deploy'} stack ${step.stack}`;
    case 'clean-deployment':
      return `remove unused resources of stack ${step.stack}`;
    case 'save-release':
      return `save stack ${step.stack} for rollbacks`;
    case 'unpin-services':
      return `remove the temporary pin of ${step.services.join(', ')}`;
    case 'renew-login':
      return `send the registry login to ${step.services.join(', ')}`;
    case 'remove-deployment':
      return `remove stack ${step.stack}`;
    case 'begin-data-work':
      return describeWork(step.work);
    case 'prepare-data-work':
      return `prepare ${step.machine} for the final copy of ${step.work.service}`;
    case 'end-data-work':
      return `remove the backup container from ${step.machine}`;
    case 'supply-images': {
      const targets = [...new Set(step.copies.flatMap(({ to }) => to))];
      return targets.length > 0 ? `deliver built images to ${targets.join(', ')}` : 'remove unused built images';
    }
    case 'pull-images':
      return `pull the images of ${step.check.pulls.map(({ service }) => service).join(', ')} on ${step.machine}`;
    case 'list-backups':
      return 'list the backups in the repository';
    case 'destroy-infrastructure':
      return 'remove the cluster infrastructure';
    case 'forget-record':
      return 'remove the cluster record';
    default:
      return never(step);
  }
}
