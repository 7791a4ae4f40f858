import { isoTime } from '../../model/iso-time.ts';
import type { DeclaredStack, DesiredService } from '../../model/stack.ts';
import type { DeclaredService, ServiceChange } from '../../model/status/service-status.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { ServiceView } from '../../model/swarm/swarm-view.ts';
import { changedFields, ONLY_VALUES_CHANGED } from '../plan/stacks/diff/changed-fields.ts';
import type { StatusInput } from './status-input.ts';

/** The services that a stack's files declare, each with its last change. The previous list if the files are unreadable. */
export function declaredServicesOf(stack: string, input: StatusInput): readonly DeclaredService[] {
  const previous = input.before?.status.stacks?.find(({ name }) => name === stack)?.services ?? [];
  const files = input.observed.stacks?.find(({ name }) => name === stack)?.desired;
  if (!files?.ok) return files === null ? [] : previous;
  const live = input.observed.swarm.ok ? (input.observed.swarm.value?.services ?? []) : [];
  return files.value.services.map((declared) => {
    const { name, image, hash } = declared;
    const known = previous.find((other) => other.name === name)?.change;
    const running = live.find((other) => other.name === name);
    // If the files match the running service but not the known change, that change was reverted or superseded.
    const isDeployed = running?.labels[LABEL.deployed] === hash;
    const isDeploying = input.done?.some((step) => step.kind === 'deploy' && step.services.includes(name));
    const next = isDeployed ? undefined : isDeploying ? changeOf(stack, files.value, declared, running, input) : known;
    const change = known?.hash === hash ? known : next;
    return { name, ...(image && { image }), ...(change && { change }) };
  });
}

function changeOf(
  stack: string,
  { followed }: DeclaredStack,
  declared: DesiredService,
  live: ServiceView | undefined,
  { observed, stackAuthors }: StatusInput,
): ServiceChange {
  const basics = { at: isoTime(observed.now), hash: declared.hash };
  const summary = summarize(declared, live);
  const digest = followed?.images[declared.image ?? ''];
  if (summary === ONLY_VALUES_CHANGED && digest && live?.deployment?.spec?.digest !== digest)
    return { ...basics, commit: null, summary: 'the registry has a new image for its tag' };
  const author = stackAuthors?.[stack];
  return { ...basics, ...(typeof author === 'object' && author !== null ? author : { commit: null }), summary };
}

function summarize(declared: DesiredService, live: ServiceView | undefined): string {
  if (!live) return 'created';
  if (live.labels[LABEL.deployed] === undefined) return 'taken over';
  return changedFields(live, declared) ?? 'changed';
}

type Services = Pick<ClusterStatus, 'services'>;

/**
 * A task in a crash loop runs for a moment after each restart, and no failure is observed then. So a service retains its
 * cause until its stack is healthy or its files change.
 */
export function withRetainedCauses<T extends Services>(
  current: T,
  stacks: NonNullable<ClusterStatus['stacks']>,
  { before, observed }: StatusInput,
): T {
  if (!current.services || !before?.status.services) return current;
  const live = observed.swarm.ok ? (observed.swarm.value?.services ?? []) : [];
  const withCause = before.status.services.filter(({ cause }) => cause);
  const services = current.services.map((service) => {
    const previous = withCause.find(({ name }) => name === service.name);
    if (service.cause || !previous?.cause || !RECURRING.includes(previous.cause.reason)) return service;
    const [stack, earlier] = [stacks, before.status.stacks].map((all) =>
      all?.find(({ name }) => name === service.stack),
    );
    const { startedAt = null, monitorMs = 0 } = live.find(({ name }) => name === service.name)?.deployment ?? {};
    const isNew = startedAt !== null && observed.now - startedAt < monitorMs;
    const isRetained = isNew && stack?.state !== 'Healthy' && stack?.hash === earlier?.hash && !service.update;
    return isRetained ? { ...service, cause: previous.cause } : service;
  });
  return { ...current, services };
}

/** The causes with which a task runs before it fails. */
const RECURRING: readonly string[] = ['OutOfMemory', 'Killed', 'Crashed', 'Exited'];
