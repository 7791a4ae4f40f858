import { isAwaitingRestore } from '../../model/policy/pinned-node.ts';
import { type DesiredService, STACK_LABEL } from '../../model/stack.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { WorldService } from '../../providers/simulated/workload.ts';
import type { World } from '../../providers/simulated/world.ts';
import { renderedOf } from '../stacks/compose.ts';
import {
  changesOf,
  type Invariant,
  reconcileEntriesOf,
  type Trace,
  type TracedChange,
  type Violation,
} from '../trace.ts';

/** Invariants of stacks with `order: DependsOn`. */

const servicesIn = (world: World | null): readonly WorldService[] =>
  (world?.swarms ?? []).flatMap(({ services }) => services);
const hashOf = (service: WorldService | undefined): string | undefined => service?.labels[LABEL.deployed];

/** The services of each version of an ordered stack that a controller has read. */
function orderedVersionsIn(trace: Trace): readonly (readonly DesiredService[])[] {
  const stacks = reconcileEntriesOf(trace).flatMap(({ declared }) =>
    declared.kind === 'document' ? (declared.desired.spec.spec.stacks ?? []) : [],
  );
  const ordered = new Map(
    stacks.filter(({ order }) => order === 'DependsOn').map((stack) => [`${stack.name} ${stack.compose}`, stack]),
  );
  return [...ordered.values()].map(({ name, compose }) => renderedOf(name, compose).desired.services);
}

/** Whether the last step that its controller planned for this service was a rollback. */
export function isRollback(
  trace: Trace,
  { at, by, cluster }: Pick<TracedChange, 'at' | 'by' | 'cluster'>,
  service: string,
): boolean {
  const steps = reconcileEntriesOf(trace)
    .filter((entry) => entry.cluster === cluster && entry.by === by && entry.at <= at)
    .flatMap(({ plan }) =>
      plan.batch.flatMap((step) => (step.kind === 'deploy' && step.services.includes(service) ? step : [])),
    );
  return steps.at(-1)?.release !== undefined;
}

/** S35: a service gets a new version before a dependency has its own, or before a job that it depends on has completed. */
export const S35: Invariant = (trace) => {
  const versions = orderedVersionsIn(trace);
  return changesOf(trace, 'deploy').flatMap((change) => {
    const before = servicesIn(change.before);
    const tasks = (change.before?.swarms ?? []).flatMap((swarm) => swarm.tasks);
    function isReady({ name, hash, isOneShot }: DesiredService): boolean {
      const service = before.find((candidate) => candidate.name === name);
      if (!service || hashOf(service) !== hash) return false;
      return !isOneShot || tasks.some((task) => task.service === service.id && task.state === 'complete');
    }
    return servicesIn(change.after).flatMap((service): readonly Violation[] => {
      if (hashOf(service) === hashOf(before.find(({ name }) => name === service.name))) return [];
      if (isAwaitingRestore(service)) return [];
      // The same version of a service may be part of several versions of its stack.
      const unready = versions.flatMap((services) => {
        const declared = services.find(({ name, hash }) => name === service.name && hash === hashOf(service));
        return declared
          ? [services.filter((other) => declared.dependsOn?.includes(other.name) && !isReady(other))]
          : [];
      });
      const [dependency] = unready[0] ?? [];
      if (!dependency || unready.some((list) => list.length === 0) || isRollback(trace, change, service.name))
        return [];
      return [
        {
          invariant: 'S35',
          at: change.at,
          why: `${change.cluster}: ${service.name} is updated before ${dependency.name}`,
        },
      ];
    });
  });
};

/** S36: the same version of a job is submitted again, although nobody changed the job or asked to retry it. */
export const S36: Invariant = (trace) => {
  // A service may be a job in only some of its versions.
  const jobs = new Set(
    orderedVersionsIn(trace).flatMap((services) =>
      services.flatMap(({ name, hash, isOneShot }) => (isOneShot ? `${name} ${hash}` : [])),
    ),
  );
  /** Job → its version index after skep last submitted it, and the retry request that this used. */
  const submissions = new Map<string, { readonly version: number; readonly retry: string | undefined }>();
  return changesOf(trace, 'deploy').flatMap(({ at, cluster, before, after }) =>
    servicesIn(after).flatMap((job): readonly Violation[] => {
      const previous = servicesIn(before).find(({ id }) => id === job.id);
      if (!jobs.has(`${job.name} ${hashOf(job)}`) || previous?.version === job.version) return [];
      const last = submissions.get(job.id);
      const own = `stack/${job.labels[STACK_LABEL]}`;
      const retry = before?.record?.intents.findLast(
        ({ kind, subject = own }) => kind === 'retry' && subject === own,
      )?.id;
      const isRepeated =
        previous !== undefined && previous.version === last?.version && hashOf(previous) === hashOf(job);
      submissions.set(job.id, { version: job.version, retry: isRepeated ? retry : undefined });
      if (!isRepeated || (previous.broken && retry !== undefined && retry !== last.retry)) return [];
      return [{ invariant: 'S36', at, why: `${cluster}: job ${job.name} is submitted twice` }];
    }),
  );
};
