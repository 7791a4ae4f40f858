import { join } from 'node:path';
import { fail, type Result } from '../../base/result.ts';
import { NO_CLIENT } from '../../base/run-program.ts';
import { ownerOf } from '../../controller/store/owner.ts';
import type { ClusterName, ProviderKind } from '../../model/ids.ts';
import type { Observed } from '../../model/observed.ts';
import type { Paths } from '../../model/paths.ts';
import type { Problem } from '../../model/problem.ts';
import { isSimulated } from '../../model/provider-traits.ts';
import { isSameJson } from '../../model/same-json.ts';
import { type ObservedStack, STACK_LABEL } from '../../model/stack.ts';
import type { ClusterStatus, StatusFile } from '../../model/status/status.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { Provider } from '../../providers/provider.ts';
import type { ClusterRef } from '../../providers/refs.ts';
import { readStatus } from '../../report/status-files.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import type { PreviewDeps } from './deps.ts';
import {
  observeForCommand,
  observeUnmanagedSwarm,
  readDeclaredStacks,
  readObserved,
  recordOf,
} from './observe-cluster.ts';
import { emptyObservation, type SavedObservations } from './saved-observations.ts';

/** One cluster to be planned. */
export interface PlanSubject {
  readonly name: ClusterName;
  /** The cluster's spec, or null if it was removed. */
  readonly located: LocatedSpec | null;
  /** Other specs with the same name. If there are any, none is applied. */
  readonly duplicates?: readonly LocatedSpec[];
  /** The stacks whose entries and files the controller keeps, such as those of another repository. */
  readonly keptStacks?: readonly string[];
}

interface PlanInput {
  readonly observed: Observed;
  readonly owner: string;
  /** The controller's latest status. Undefined if it was not read. */
  readonly status?: StatusFile | null;
  /** The states of the stacks in a saved status. */
  readonly reportedStacks?: ClusterStatus['stacks'];
  /** The swarm that the spec describes, if it is not managed yet. */
  readonly unmanaged?: Observed | null;
  /** The observation comes from a status file. */
  readonly isSaved?: true;
}

/** The source of the observed state for a plan. */
export interface ObservationSource {
  /** Null if the cluster neither exists nor is declared. */
  observe(subject: PlanSubject): Promise<PlanInput | null>;
  /**
   * The provider's own preview of its changes, or null if it has none. Undefined for a source that uses no provider.
   */
  preview?(
    subject: PlanSubject,
    observed: Observed,
    signal: AbortSignal,
  ): Promise<Result<readonly string[], Problem> | null>;
  close(): Promise<void>;
}

/** Combines saved observations with the current compose files. */
export function createSavedSource(
  { observations, reportedStacks }: SavedObservations,
  paths: Paths,
  deps: PreviewDeps,
): ObservationSource {
  return {
    async observe({ name, located }) {
      const { withHiddenValues } = await import('./compare-specs.ts');
      const saved = observations.get(name) ?? emptyObservation(name, deps.clock.now());
      const observed = withHiddenValues(saved, located?.document.spec);
      const declared = await stacksOf(name, located, observed, paths, deps);
      // A pipeline may have no docker client. The plan for the nodes is still valid.
      const stacks = declared.map((stack) =>
        stack.desired?.ok === false && stack.desired.problem === NO_CLIENT
          ? { ...stack, desired: fail(NOT_COMPARED) }
          : stack,
      );
      const owner = recordOf(observed)?.owner ?? 'nobody';
      return { observed: { ...observed, stacks }, owner, reportedStacks: reportedStacks.get(name), isSaved: true };
    },
    close: async () => {},
  };
}

/** Observes through the providers, creating each on first use. */
export function createLiveSource(paths: Paths, deps: PreviewDeps): ObservationSource {
  const providers = new Map<string, Promise<Provider>>();
  const providerFor = (kind: ProviderKind, owner: string): Promise<Provider> => {
    const key = `${kind} ${owner}`;
    const provider = providers.get(key) ?? deps.provider(kind, owner, paths);
    providers.set(key, provider);
    return provider;
  };
  return {
    async observe({ name, located, keptStacks = [] }) {
      const status = await readStatus(paths.status, name);
      const kind = located?.document.spec?.spec.provider ?? status?.status.provider;
      if (!kind) return null;
      const owner = await ownerOf(status, paths, deps);
      const document = validSpecOf(located);
      const elsewhere = await observationOnOtherProvider(status, kind, paths);
      if (elsewhere) {
        const { withHiddenValues } = await import('./compare-specs.ts');
        return { observed: withHiddenValues(elsewhere, document?.spec), owner, status, isSaved: true };
      }
      const provider = await providerFor(kind, owner);
      const observed = await observeEffectiveSpec(name, document, provider, deps);
      if (observed === null) return null;
      const unmanaged = document && (await observeUnmanagedSwarm(name, document, observed, provider, deps));
      const { withLastKnownState } = await import('../../controller/last-known-state.ts');
      const declared = (await stacksOf(name, located, observed, paths, deps)).map(
        (stack): ObservedStack =>
          stack.desired && keptStacks.includes(stack.name)
            ? { ...stack, desired: { ...fail(RELEASE_MISSING), isWithheld: true } }
            : stack,
      );
      const foreignStacks = stacksDeployedByOthers(declared, observed);
      const stacks =
        document && foreignStacks.length > 0 && !isSimulated(kind)
          ? await (await import('./takeovers.ts')).withTakeovers(
              declared,
              foreignStacks,
              { cluster: name, ...document },
              provider,
              paths.specs,
              deps,
            )
          : declared;
      return { observed: { ...withLastKnownState(observed, status), stacks }, owner, status, unmanaged };
    },
    async preview({ name, located }, observed, signal) {
      const document = validSpecOf(located);
      if (!document) return null;
      const owner = await ownerOf(await readStatus(paths.status, name), paths, deps);
      const { infrastructure } = await providerFor(document.spec.spec.provider, owner);
      const images = recordOf(observed)?.images ?? {};
      return infrastructure.preview?.({ cluster: name, ...document, images }, signal) ?? null;
    },
    async close() {
      for (const provider of await Promise.allSettled(providers.values())) {
        if (provider.status === 'fulfilled') await provider.value.close();
      }
    },
  };
}

/**
 * The last observation of a cluster whose spec now names another provider. That provider has no record, so it would
 * show a new cluster where the controller refuses the spec. Null in every other case.
 */
async function observationOnOtherProvider(
  file: StatusFile | null,
  kind: ProviderKind,
  paths: Paths,
): Promise<Observed | null> {
  if (!file?.status.observation || file.status.provider === kind || file.status.phase === 'Deleted') return null;
  const { observed } = await readObserved(join(paths.status, `${file.metadata.name}.json`));
  return recordOf(observed) ? observed : null;
}

/** Like the controller, compares the infrastructure with the last accepted spec if the new one is refused. */
async function observeEffectiveSpec(
  name: ClusterName,
  document: Pick<ClusterRef, 'spec' | 'path'> | null,
  provider: Provider,
  deps: PreviewDeps,
): Promise<Observed | null> {
  const observed = await observeForCommand(name, document, provider, deps);
  const record = observed && recordOf(observed);
  if (!document || !record) return observed;
  const { effectiveSpec } = await import('../../controller/plan/lifecycle/effective-spec.ts');
  const { expand } = await import('../../model/desired.ts');
  const { holds } = effectiveSpec({ kind: 'document', desired: expand(document.spec, record.source) }, record);
  return holds.length === 0 ? observed : observeForCommand(name, { ...document, spec: record.spec }, provider, deps);
}

/** The stacks that have services that skep did not deploy. */
function stacksDeployedByOthers(stacks: readonly ObservedStack[], { swarm }: Observed): readonly string[] {
  const services = swarm.ok ? (swarm.value?.services ?? []) : [];
  const foreignStacks = services.flatMap(({ labels }) =>
    labels[LABEL.deployed] === undefined ? (labels[STACK_LABEL] ?? []) : [],
  );
  return stacks.flatMap(({ name }) => (foreignStacks.includes(name) ? name : []));
}

/** Null if there is no valid spec. */
function validSpecOf(located: LocatedSpec | null): Pick<ClusterRef, 'spec' | 'path'> | null {
  const spec = located?.document.spec;
  return located && spec ? { spec, path: located.file.path } : null;
}

/** Reads the compose files of the cluster spec or, if there is none, of the spec in the record. */
async function stacksOf(
  cluster: ClusterName,
  located: LocatedSpec | null,
  observed: Observed,
  { specs, state }: Paths,
  deps: PreviewDeps,
): Promise<readonly ObservedStack[]> {
  const record = recordOf(observed);
  const { spec, path } = validSpecOf(located) ?? { spec: record?.spec, path: record?.source.path ?? '' };
  if (!spec) return [];
  const stacks = await readDeclaredStacks({ cluster, spec, path }, record?.deployments ?? {}, specs, deps, state);
  return stacks.map((stack): ObservedStack => {
    if (lacksValues(stack)) return { ...stack, desired: fail(VALUES_MISSING) };
    if (!stack.desired?.isReleaseMissing) return stack;
    // Only an edit of its entry can change a released stack.
    const entryOf = (each: typeof spec | undefined) => each?.spec.stacks?.find(({ name }) => name === stack.name);
    const isUnchanged = isSameJson(entryOf(spec), entryOf(record?.spec));
    return { ...stack, desired: { ...fail(RELEASE_MISSING), ...(isUnchanged && { isWithheld: true }) } };
  });
}

/** The controller may still have the env file: CI checkouts lack files that git ignores. */
const lacksValues = ({ desired }: ObservedStack): boolean => desired?.isEnvMissing === true;
const VALUES_MISSING = 'its env file is not available here, so this plan cannot show changes to the stack';
const RELEASE_MISSING = 'its release is not available here, so this plan cannot show changes to its services';
const NOT_COMPARED = 'there is no docker client here, so this plan cannot show changes to the stack';

/** Whether a stack may change in ways that the plan cannot show. */
export const hasUnreadStack = ({ stacks = [] }: Observed): boolean =>
  stacks.some(
    ({ desired }) =>
      desired?.ok === false &&
      !desired.isWithheld &&
      [VALUES_MISSING, RELEASE_MISSING, NOT_COMPARED].includes(desired.problem),
  );
