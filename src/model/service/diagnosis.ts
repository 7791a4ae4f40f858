import { SKEP } from '../commands.ts';
import type { NextStep } from '../diagnosis.ts';
import { isAwaitingRestore, pinnedNodeFromConstraints } from '../policy/pinned-node.ts';
import { isShippedImage } from '../shipped-images.ts';
import { type ConstrainedNode, meetsConstraints } from '../swarm/constraints.ts';
import { LABEL } from '../swarm/labels.ts';
import type { Member } from '../swarm/swarm-view.ts';
import { SIGKILL_EXIT_CODE } from './failure.ts';
import { PULL_DENIED, REGISTRY_UNREACHABLE } from './image-errors.ts';
import {
  isContainerLost,
  isHostPortInUse,
  isStartCanceled,
  REBOOT_EXIT_CODE,
  type TaskFailure,
} from './task-failure.ts';

export const CAUSE_REASONS = [
  'OutOfMemory',
  'HealthCheckFailed',
  'ImageUnavailable',
  'RegistryUnreachable',
  'PortInUse',
  'ConstraintUnsatisfied',
  'InsufficientResources',
  'Unschedulable',
  'MountFailed',
  'CommandNotFound',
  'StartFailed',
  'Killed',
  'Crashed',
  'Exited',
] as const;

/** Why a service's tasks fail. Derived from Docker's task and container states, never from logs. */
export interface Cause {
  readonly reason: (typeof CAUSE_REASONS)[number];
  /** Continues `SERVICE: `, without a final period. */
  readonly message: string;
  /** An imperative sentence, in lower case and without a final period. */
  readonly nextStep: string;
  /** Occurs in `nextStep`. */
  readonly command?: string | undefined;
}

export const stepOfCause = ({ nextStep: text, command }: Cause): NextStep => ({ text, ...(command && { command }) });

type Candidate = ConstrainedNode & Pick<Member, 'state' | 'availability'>;

const cause = (reason: Cause['reason'], message: string, nextStep: string): Cause => ({ reason, message, nextStep });

/** Pure. The cause does not name the node of a crash, so it stays the same while Docker tries other nodes. */
export function diagnose(failure: TaskFailure, nodes: readonly Candidate[]): Cause {
  if (failure.state === 'pending') return diagnoseScheduling(failure, nodes);
  if (failure.oomKilled) return diagnoseOomKill(failure);
  if (failure.unhealthy)
    return cause(
      'HealthCheckFailed',
      'its health check fails, so Docker stops its tasks',
      'fix the application or healthcheck.test, or raise healthcheck.start_period if the application starts slowly',
    );
  return failure.exitCode === null ? diagnoseStart(failure) : diagnoseExit(failure.exitCode, failure);
}

/** In the units of compose files, where `512M` is 512 MiB. */
export function formatMemory(bytes: number): string {
  const mebibytes = bytes / 2 ** 20;
  const [amount, unit] = mebibytes >= 1024 ? [mebibytes / 1024, 'GiB'] : [mebibytes, 'MiB'];
  return `${amount < 10 ? Number(amount.toFixed(1)) : Math.round(amount)} ${unit}`;
}

export const diagnoseOomKill = ({ memoryLimitBytes }: Pick<TaskFailure, 'memoryLimitBytes'>): Cause =>
  memoryLimitBytes === null
    ? cause(
        'OutOfMemory',
        'out of memory: the kernel killed a task because its node ran out of memory',
        'set deploy.resources.reservations.memory so that Docker chooses a node with enough memory, or add memory',
      )
    : cause(
        'OutOfMemory',
        `out of memory: the kernel killed a task that has a limit of ${formatMemory(memoryLimitBytes)}`,
        'raise deploy.resources.limits.memory, or reduce the memory that the application uses',
      );

function selectsPool(constraint: string): boolean {
  const text = constraint.replace(/\s/g, '').toLowerCase();
  return /^node\.role(==worker|!=manager)$/.test(text) || text.startsWith(`node.labels.${LABEL.pool}==`);
}

/** The texts are those of swarmkit, manager/scheduler/filter.go. */
function diagnoseScheduling({ error, constraints }: TaskFailure, nodes: readonly Candidate[]): Cause {
  const text = error ?? 'no suitable node';
  if (isAwaitingRestore({ constraints }))
    return cause(
      'ConstraintUnsatisfied',
      'skep keeps it from starting until it has its data',
      "follow the service's backup state or hold in the status, and do not remove the placement constraint",
    );
  if (isHostPortInUse({ error }))
    return cause(
      'PortInUse',
      'its host-mode port is in use by another task on every eligible node',
      'publish another port, use mode: ingress, or run at most one task per node with update_config.order: stop-first',
    );
  if (/insufficient resources/.test(text))
    return cause(
      'InsufficientResources',
      'no eligible node has enough unreserved CPU or memory',
      'lower deploy.resources.reservations, or add a node',
    );
  const isMet = (some: readonly string[]): boolean => nodes.some((node) => meetsConstraints(some, node));
  if (!isMet(constraints) && constraints.length > 0) {
    const unmet = constraints.filter((constraint) => !isMet([constraint]));
    const list = (unmet.length > 0 ? unmet : constraints).join(' and ');
    const label = /node\.labels\./i.test(list) ? ', or add the label to a node' : '';
    // The constraint may be skep's pin, which is in no file.
    const gone = pinnedNodeFromConstraints({ constraints: unmet });
    const data = gone === null ? '' : `if the service has data on ${gone}, follow the stack's advice; otherwise `;
    const pool = unmet.some(selectsPool)
      ? "if the spec declares a pool of such nodes, check in the cluster's status why that pool is empty; otherwise "
      : '';
    return cause(
      'ConstraintUnsatisfied',
      `no node satisfies the placement constraint ${list}`,
      `${data || pool}correct deploy.placement.constraints${label}`,
    );
  }
  const eligible = nodes.filter((node) => meetsConstraints(constraints, node));
  const names = eligible.map(({ hostname }) => hostname).join(' or ');
  const which = constraints.length > 0 && eligible.length <= 3 ? names : 'a suitable node';
  const areAvailable = eligible.every(({ state, availability }) => state === 'ready' && availability === 'active');
  if (eligible.length > 0 && areAvailable && /not available for new tasks/.test(text))
    return cause(
      'Unschedulable',
      `Docker has not scheduled a task, although ${which} is ready and active: ${text}`,
      'if the task stays pending, restart the service, so that Docker schedules a new one',
    );
  return cause(
    'Unschedulable',
    `Docker cannot schedule a task: ${text}`,
    /max replicas per node/.test(text)
      ? 'add a node, or raise deploy.placement.max_replicas_per_node'
      : `make sure that ${which} is ready and active`,
  );
}

/** Finds the port in Docker's errors, such as `Bind for 0.0.0.0:8080 failed` or `listen tcp4 [::]:8080: bind`. */
const BOUND_PORT = /(?:\d+\.\d+\.\d+\.\d+|\]|\s:{0,2}):(\d+)/;

function diagnoseStart({ error, image, node, state }: TaskFailure): Cause {
  const text = error ?? `the task is ${state}`;
  if (/no space left on device/i.test(text))
    return cause(
      'StartFailed',
      `Docker cannot start a task, because a disk of ${node ?? 'its node'} is full: ${text}`,
      `free up disk space on ${node ?? 'the node'}`,
    );
  if (isShippedImage(image) && (PULL_DENIED.test(text) || REGISTRY_UNREACHABLE.test(text))) {
    const command = SKEP.deploy();
    const nextStep = `skep copies it from another node; if no node has it, run ${command} in the project's directory`;
    return { ...cause('ImageUnavailable', `${node ?? 'the node'} lacks the built image ${image}`, nextStep), command };
  }
  if (REGISTRY_UNREACHABLE.test(text))
    return cause(
      'RegistryUnreachable',
      `the registry of the image ${image} is unreachable from the node`,
      "check the registry's name, and the node's DNS, proxy and firewall",
    );
  if (PULL_DENIED.test(text))
    return cause(
      'ImageUnavailable',
      `the image ${image} does not exist, or the node cannot pull it`,
      'check the name and tag, and that the image was pushed; a private image needs registryAuth: true and a docker login',
    );
  if (/port is already allocated|address already in use/.test(text)) {
    const port = BOUND_PORT.exec(text)?.[1];
    return cause(
      'PortInUse',
      `${port ? `port ${port}` : 'a published port'} is already in use on ${node ?? 'its node'}`,
      'stop the process or container that listens on that port, or publish another port',
    );
  }
  if (/invalid mount target.*: [a-z]:/i.test(text))
    return cause(
      'MountFailed',
      `a mount fails: ${text}`,
      'give the volume a name of at least two characters, because Docker reads one letter as a Windows drive',
    );
  if (/invalid mount config|error while mounting volume|failed to mount/.test(text))
    return cause('MountFailed', `a mount fails: ${text}`, 'create the path on every eligible node, or correct volumes');
  if (/exec: .*(executable file not found|no such file|permission denied)/.test(text))
    return cause(
      'CommandNotFound',
      `its command cannot be run: ${text.slice(text.lastIndexOf('exec: '))}`,
      'correct command or entrypoint',
    );
  if (isContainerLost({ error: text }))
    return cause(
      'Killed',
      `a container disappeared from ${node ?? 'its node'}, as happens when Docker or the node restarts`,
      'if the node was not restarted, find the program that removes containers there',
    );
  if (isStartCanceled({ error }))
    return cause(
      'StartFailed',
      `Docker canceled its own start of a task, as Docker 29 sometimes does on a busy node: ${text}`,
      'if this stopped an update, retry it unchanged; if it recurs, reduce the load on the node',
    );
  return cause('StartFailed', `Docker cannot start a task: ${text}`, "check the service's settings and the node");
}

const SIGNALS: Readonly<Record<number, string>> = { 132: 'SIGILL', 134: 'SIGABRT', 139: 'SIGSEGV', 143: 'SIGTERM' };

function diagnoseExit(code: number, { memoryLimitBytes }: TaskFailure): Cause {
  if (code === 0)
    return cause(
      'Exited',
      'its process exits with code 0 instead of running',
      'keep the process in the foreground; for a one-off task, set deploy.restart_policy.condition: on-failure',
    );
  if (code === SIGKILL_EXIT_CODE)
    return cause(
      'Killed',
      'a task was killed (exit code 137, SIGKILL), possibly because it ran out of memory',
      memoryLimitBytes === null
        ? 'check whether its node ran out of memory or restarted'
        : `check whether it needs more than its memory limit of ${formatMemory(memoryLimitBytes)}, or its node restarted`,
    );
  const signal = SIGNALS[code] ? ` (${SIGNALS[code]})` : '';
  const reboot = code === REBOOT_EXIT_CODE ? ', or its node was restarted' : '';
  return cause(
    'Crashed',
    `its process exits with code ${code}${signal}${reboot}`,
    'read the last log lines of the failed task',
  );
}
