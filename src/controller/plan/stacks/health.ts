import type { StackDeclaration } from '../../../model/cluster-spec/stacks-schema.ts';
import { SKEP } from '../../../model/commands.ts';
import { homeOf } from '../../../model/policy/home.ts';
import { pinOf } from '../../../model/policy/pin.ts';
import type { ServiceView, SwarmView, TaskView } from '../../../model/swarm/swarm-view.ts';
import { isJob, isThere, takesTasks } from '../drains/placement.ts';
import type { LiveSituation } from '../situation.ts';

/** How the services of a compose stack fare, in numbers and in words. */

/** Until then Docker may not have begun an update, and the tasks from before it look healthy. Our choice. */
const BEGINS_MS = 1_000;
/** So long a job may take to pull its image, before people hear that it waits. Our choice. */
const STARTS_MS = 120_000;
/**
 * A registry does not have an image, or refuses the node. Until Docker 29.5 a task says no more than "No such image".
 * Later ones say what the registry said (moby, daemon/cluster/executor/container/controller.go), in the words of moby
 * (distribution/errors.go) or of containerd.
 */
const REFUSED =
  /No such image|pull access denied|requested access to the resource is denied|no basic auth credentials|unauthorized|authorization failed|failed to authorize|manifest( for \S+)? (not found|unknown)|repository \S+ not found|failed to resolve reference.*(: not found|40[134] )/i;
/** A node got no answer from a registry, or from the server that gives tokens for it. In Go's words. */
const UNREACHED =
  /(failed to (resolve reference|authorize)|\/v2\/).*(no such host|server misbehaving|timeout|deadline exceeded|connection refused|no route to host|network is unreachable)/i;

/** Whether another login to the registry may help a task that failed for this reason. */
export const mayLackLogin = (why: string): boolean => REFUSED.test(why) && !UNREACHED.test(why);

interface Judged {
  readonly declared: StackDeclaration;
  readonly at: LiveSituation;
}

/** Docker's words, and for an image that a node cannot get also what a person can do. */
export function explained(why: string, { registryAuth }: StackDeclaration): string {
  if (UNREACHED.test(why)) return `${why}: the node does not reach the registry`;
  if (!mayLackLogin(why)) return why;
  const cure = registryAuth ? `log in where skep runs, then ${SKEP.retry('NAME')}` : 'declare registryAuth: true';
  return `${why}: the registry does not have it, or refuses the nodes; for a private image ${cure}`;
}

/** Why the stack is not healthy yet, by its first service that is not. Null: it is. */
export function weakest(
  services: readonly ServiceView[],
  since: number,
  { declared: stack, at: { swarm, now } }: Judged,
): string | null {
  if (now >= since && now - since < BEGINS_MS) return 'its services were updated';
  for (const service of services) {
    const { startedAt = null, monitorMs = 0, error } = service.deployment ?? {};
    // An error of a task that was made from another spec says nothing of this one.
    const why = error && (error.at > since || error.isOfThis) ? explained(error.why, stack) : null;
    if (isJob(service) && why !== null) return `${service.name} has not done its work (${why})`;
    if (isShort(service, swarm)) {
      const { running, declared } = strengthOf([service], swarm);
      const waiting = swarm.tasks.find(
        (t) => t.serviceId === service.id && t.desired === 'running' && t.state !== 'running',
      );
      const detail = awaitedHome(service, swarm) ?? why ?? withPinNamed(waiting, service);
      const end = service.deployment?.givenUp ? ', and Docker does not start them again' : '';
      return `${service.name} runs ${running} of ${declared} tasks${detail ? ` (${detail})` : ''}${end}`;
    }
    if (service.updating) return `${service.name} is being updated`;
    // A node whose clock is ahead names a time to come. skep does not wait for it.
    const ageMs = now - (startedAt ?? 0);
    if (ageMs >= 0 && ageMs < monitorMs) return `${service.name} has only just started`;
  }
  return null;
}

/** What the last run of a job that runs at set times has not done. Null: there is no such job. */
export function undone(
  jobs: readonly ServiceView[],
  { declared: stack, at: { swarm, now, record } }: Judged,
): string | null {
  for (const { id, name, deployment } of jobs) {
    const { run, error } = deployment ?? {};
    // Docker may start a task again that failed.
    const why = run?.why ?? (run && error && error.at >= run.madeAt ? error.why : undefined);
    if (why !== undefined) {
      const note = record.jobs?.[name];
      const isOurs = note !== undefined && !note.byOthers;
      const cure = isOurs && !run?.open ? `; ${SKEP.retry('NAME')} runs it now` : '';
      return `${name} has not done its work (${explained(why, stack)})${cure}`;
    }
    const waiting = swarm.tasks.find((t) => t.serviceId === id && isThere(t) && t.state !== 'running');
    if (run && waiting && now - run.madeAt > STARTS_MS)
      return `${name} waits to run${waiting.detail ? ` (${waiting.detail})` : ''}`;
  }
  return null;
}

/** Why a service with a home waits: no other node has its data. Null: its home takes tasks, or it has none. */
function awaitedHome({ labels }: ServiceView, { members }: SwarmView): string | null {
  const home = homeOf(labels);
  if (home === null || members.some((member) => member.hostname === home && takesTasks(member))) return null;
  return `it waits for ${home}, where its data is; if that is lost for good, name another node in its file: node.hostname==NODE under deploy.placement.constraints`;
}

/** Docker only says that no node meets the constraints, and the files do not have those of the pin. */
function withPinNamed(task: TaskView | undefined, { labels }: ServiceView): string | null | undefined {
  if (task?.state !== 'pending' || pinOf(labels).length === 0) return task?.detail;
  return `${task.detail ?? 'pending'}; skep pinned it to its data for this deployment: ${pinOf(labels).join(', ')}`;
}

/** Whether the service lacks tasks. */
export function isShort(service: ServiceView, swarm: SwarmView): boolean {
  const { running, declared } = strengthOf([service], swarm);
  return running < declared;
}

/**
 * Whether tasks of the service come back only when all of them are started anew: Docker does not start them again, or
 * only after the pause that the restart policy wants.
 */
export const mustBeginAnew = (service: ServiceView, { tasks }: SwarmView): boolean =>
  !isJob(service) &&
  ((service.deployment?.givenUp ?? 0) > 0 ||
    tasks.some(({ serviceId, desired }) => serviceId === service.id && desired === 'ready'));

/**
 * Jobs end, and so do tasks that did their work: they do not count. A global service wants the tasks that it has, also
 * those that wait to be started again, or are not.
 */
export function strengthOf(
  services: readonly ServiceView[],
  { tasks }: SwarmView,
): { running: number; declared: number } {
  let [running, declared] = [0, 0];
  for (const service of services) {
    const wanted = tasks.filter((t) => t.serviceId === service.id && t.desired === 'running');
    const up = wanted.filter((t) => t.state === 'running').length;
    if (isJob(service)) {
      declared += wanted.length;
      running += up;
      continue;
    }
    const { done = 0, givenUp = 0 } = service.deployment ?? {};
    const restarting = tasks.filter((t) => t.serviceId === service.id && t.desired === 'ready').length;
    const count =
      service.replicas === null ? wanted.length + restarting + givenUp : Math.max(0, service.replicas - done);
    declared += count;
    running += Math.min(up, count);
  }
  return { running, declared };
}
