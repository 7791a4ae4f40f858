import { resolve } from 'node:path';
import { mapLimit } from '../../base/concurrency.ts';
import { createGate } from '../../base/gate.ts';
import { createHints } from '../../base/hints.ts';
import { memoizeByIdentity } from '../../base/memoize.ts';
import { fail, ok } from '../../base/result.ts';
import type { RunProgram } from '../../base/run-program.ts';
import { rollbackGapsIn } from '../../compose/failed-releases.ts';
import { tagsIn, withDigestsOf } from '../../compose/images.ts';
import { missingBackupsError } from '../../compose/refusals/migration-rules.ts';
import { createRenderer, describeStackError, type RenderedStack, type Renderer } from '../../compose/render.ts';
import type { ReleaseRendering } from '../../compose/render-release.ts';
import { createSopsDecryptor } from '../../compose/sops.ts';
import { stackExposureOf } from '../../compose/stack-exposure.ts';
import { desiredFrom, type StackFile } from '../../compose/stack-file.ts';
import { withoutClient } from '../../compose/without-client.ts';
import type { StackDeclaration } from '../../model/cluster-spec/stacks-schema.ts';
import { withName } from '../../model/commands.ts';
import type { ClusterName } from '../../model/ids.ts';
import { isSimulated } from '../../model/provider-traits.ts';
import type { Intent } from '../../model/record.ts';
import { retriedAt } from '../../model/retry.ts';
import { filesHashOf, type ObservedStack, type StackWork, type WorkResult } from '../../model/stack.ts';
import type { StackRecord } from '../../model/stack-record.ts';
import type { StackStep } from '../../model/step.ts';
import type { Provider } from '../../providers/provider.ts';
import type { ClusterRef } from '../../providers/refs.ts';
import { createImageSupply, type ImageSupply } from '../images/image-supply.ts';
import { withoutRouteConflicts } from '../sites/route-conflicts.ts';
import { releaseFileOf } from '../store/release-files.ts';
import type { StackStepExecutorOptions } from './execute.ts';
import { executeSimulatedStackStep } from './execute-simulated.ts';
import { createImageChecks, type ImageChecks } from './image-checks.ts';
import type { FollowedImages } from './registry/followed-images.ts';
import { insecureRegistries } from './registry/insecure-registries.ts';
import { loadRelease, type ReleaseResult } from './rollback-source.ts';
import { createServiceVersions } from './service-versions.ts';
import { withoutSharedPorts } from './shared-ports.ts';

/**
 * Deploys Compose stacks with the Docker CLI. The work runs in the background, so that a slow registry cannot block
 * self-healing. The next observation reports the result.
 */
export interface StackDeployer {
  /** Observes each declared stack, and those in `recorded` that the spec no longer declares. */
  observe(ref: StacksRef, recorded: RecordedStacks, signal: AbortSignal): Promise<readonly ObservedStack[]>;
  /** Starts the step, after cancelling any other work on this stack. */
  start(ref: ClusterRef, provider: Provider, step: StackStep, signal: AbortSignal): void;
  /** Clusters whose Compose files or followed images changed since the last observation. */
  changed(): Promise<readonly ClusterName[]>;
  /** Whether the services of one of the cluster's stacks are being submitted to Docker. */
  isSubmitting(cluster: ClusterName): boolean;
  readonly images: ImageSupply;
  readonly imageChecks: ImageChecks;
  /** Calls `onHint` when work finishes. */
  hints(onHint: (cluster: ClusterName) => void, signal: AbortSignal): void;
  /** Cancels all work. */
  close(): Promise<void>;
}

type StacksRef = Pick<ClusterRef, 'cluster' | 'spec' | 'path'> & {
  /** A retry of a stack resolves its followed tags again. */
  readonly intents?: readonly Intent[];
  /** Reads the release of a stack that is rolled back. Without it, only the fact of the rollback is observed. */
  readonly provider?: Provider | null;
};

/** The stacks on the record, by name. */
export type RecordedStacks = Readonly<
  Record<string, Pick<StackRecord, 'images' | 'rollback' | 'releases' | 'olderReleases' | 'deployment'>>
>;

export interface StacksOptions {
  /** Defaults to rendering with the Docker CLI. */
  readonly renderer?: Renderer;
  /** The specs directory. The paths of cluster specs are relative to it. */
  readonly specs: string;
  /** The state directory. If omitted, no stack with `released: true` has a release. */
  readonly state?: string | undefined;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly run: RunProgram;
  /** If omitted, no registry is queried and the record's digests are used. */
  readonly followed?: FollowedImages;
  /** The directory for large temporary files. The default is the system's, which may be in memory. */
  readonly scratch?: string;
  /** Returns why a stack must not use a file, or null. */
  readonly checkFile?: ((path: string) => Promise<string | null>) | undefined;
}

/** Maximum concurrent renders per cluster. */
const MAX_PARALLEL_RENDERS = 4;
/** Maximum concurrent Docker CLI operations across all clusters. */
const MAX_PARALLEL_STACK_STEPS = 4;

interface RunningStackWork {
  readonly work: StackWork;
  readonly stop: AbortController;
  readonly finished: Promise<void>;
}

/** These change only with the stack's entry and its rendering, and each reconciliation needs them for every stack. */
const findingsOf = memoizeByIdentity((entry: StackDeclaration) =>
  memoizeByIdentity((file: StackFile) => ({
    exposure: stackExposureOf(entry.name, file),
    rollbackGaps: rollbackGapsIn(entry, file),
  })),
);

export function createStacks(options: StacksOptions): StackDeployer {
  const { specs, state, env, run, renderer, followed, checkFile, scratch } = options;
  const decrypt = createSopsDecryptor(run, env);
  const dockerRenderer = renderer ?? createRenderer(specs, run, decrypt, checkFile);
  const simulatedRenderer = renderer ?? createRenderer(specs, withoutClient(run), decrypt, checkFile);
  const rendererOf = ({ spec }: ClusterRef['spec']): Renderer =>
    isSimulated(spec.provider) ? simulatedRenderer : dockerRenderer;
  const hints = createHints<ClusterName>();
  const imageSupply = createImageSupply(hints.notify, scratch);
  const running = new Map<string, RunningStackWork>();
  const results = new Map<string, NonNullable<ObservedStack['last']>>();
  const checks = new Map<string, NonNullable<ObservedStack['pulled']>>();
  const gate = createGate(MAX_PARALLEL_STACK_STEPS);
  const keyOf = (cluster: ClusterName, stack: string): string => `${cluster} ${stack}`;

  /** Returns null if the spec does not declare the stack. */
  async function render(
    { cluster, spec, path, intents = [] }: StacksRef,
    name: string,
    recorded: RecordedStacks,
    signal: AbortSignal,
  ): Promise<ReleaseRendering | null> {
    const declared = spec.spec.stacks?.find((stack) => stack.name === name);
    if (!declared) return null;
    const key = keyOf(cluster, name);
    const releaseFile = state === undefined ? undefined : releaseFileOf({ specs, state }, cluster, name);
    const rendered = await rendererOf(spec).render(key, declared, resolve(specs, path), signal, releaseFile);
    const release = rendered.release && { release: rendered.release };
    const backupsError = rendered.ok && !spec.spec.backups ? missingBackupsError(rendered.value.desired) : null;
    if (backupsError !== null) return { ...fail(backupsError), ...release };
    if (!rendered.ok || declared.images === 'Keep') {
      followed?.forget(key);
      return rendered;
    }
    const images = recorded[name]?.images ?? {};
    const retry = { retriedAt: retriedAt(intents, `stack/${name}`) };
    const context = { recordedDigests: images, isInsecure: insecureRegistries(spec), ...retry, signal };
    // The images of a simulated cluster are in no registry.
    const follower = isSimulated(spec.spec.provider) ? undefined : followed;
    const { digests, notices } = (await follower?.follow(key, tagsIn(rendered.value.file), context)) ?? {
      digests: images,
      notices: [],
    };
    const file = withDigestsOf(rendered.value.file, digests);
    const { hash, services } = desiredFrom(name, file, rendered.value.written, rendered.value.file);
    const desired = {
      hash,
      services: services.map((service, i) => ({ ...rendered.value.desired.services[i], ...service })),
      followed: { filesHash: rendered.value.desired.hash, images: digests },
    };
    return {
      ...ok({ ...rendered.value, file, desired, notices: [...rendered.value.notices, ...notices] }),
      ...release,
    };
  }

  /** Stack key → the release to which it is rolled back. A release never changes. */
  const releases = new Map<string, { readonly hash: string; readonly rendered: RenderedStack }>();
  async function releaseOf(
    { cluster, provider }: StacksRef,
    stack: string,
    hash: string,
    signal: AbortSignal,
  ): Promise<ReleaseResult> {
    const cached = releases.get(keyOf(cluster, stack));
    if (cached?.hash === hash) return cached;
    if (!provider) return { problem: 'only the controller reads it' };
    const result = await loadRelease(cluster, provider, { stack, hash }, signal);
    if ('rendered' in result) releases.set(keyOf(cluster, stack), { hash, ...result });
    return result;
  }

  async function executeStep(
    ref: ClusterRef,
    provider: Provider,
    step: StackStep,
    signal: AbortSignal,
  ): Promise<WorkResult> {
    const renderNow: StackStepExecutorOptions['render'] = async (current, name) => {
      if (!('release' in step) || step.release === undefined) return render(current, name, {}, signal);
      const release = await (step.kind === 'deploy' && step.isWithdrawal
        ? loadRelease(ref.cluster, provider, { stack: name, hash: step.release, service: step.services[0] }, signal)
        : releaseOf({ ...current, provider }, name, step.release, signal));
      return 'rendered' in release ? ok(release.rendered) : fail(release.problem ?? '');
    };
    if (provider.stacks) return executeSimulatedStackStep(ref, provider.stacks, step, renderNow, signal);
    // Loaded lazily, because only deployments need the Docker client.
    const { createStackStepExecutor } = await import('./execute.ts');
    return createStackStepExecutor({ run, env, decrypt, render: renderNow })(ref, provider, step, signal);
  }

  /** What replaces the observation of a stack's files while it is rolled back from them. */
  async function observeRollback(
    ref: StacksRef,
    name: string,
    { rollback }: RecordedStacks[string] = {},
    files: RenderedStack | null,
    signal: AbortSignal,
  ): Promise<Partial<ObservedStack>> {
    if (!rollback || rollback.from !== files?.desired.hash) {
      releases.delete(keyOf(ref.cluster, name));
      return {};
    }
    const release = await releaseOf(ref, name, rollback.to, signal);
    if (!('rendered' in release)) return { rollback: release };
    const { desired, specs: declared = {} } = release.rendered;
    const followed = { filesHash: filesHashOf(files.desired), images: desired.followed?.images ?? {} };
    return { desired: ok({ ...desired, followed }), specs: declared, rollback: { files: files.desired } };
  }

  const versionReaders = new Map<string, ReturnType<typeof createServiceVersions>>();
  const closed = new AbortController();
  function versionsOf(
    { cluster, provider }: StacksRef,
    stack: string,
    files: RenderedStack,
    record: RecordedStacks[string] = {},
  ) {
    const observe = versionReaders.get(keyOf(cluster, stack)) ?? createServiceVersions(() => hints.notify(cluster));
    versionReaders.set(keyOf(cluster, stack), observe);
    const saved = [...(record.releases ?? []), ...(record.olderReleases ?? [])];
    // The version that a withdrawal would restart may belong to no release.
    const serving = Object.entries(record.deployment?.services ?? {}).flatMap(
      ([service, { serving: hash, servingState }]) =>
        hash && servingState?.mayRestart && !saved.some(({ services }) => services[service] === hash)
          ? { hash, service }
          : [],
    );
    return observe(
      stack,
      files,
      [...saved.map(({ hash }) => ({ hash })), ...serving],
      provider ? (one) => loadRelease(cluster, provider, { stack, ...one }, AbortSignal.any([closed.signal])) : null,
    );
  }

  async function observeStack(
    ref: StacksRef,
    name: string,
    recorded: RecordedStacks,
    signal: AbortSignal,
  ): Promise<ObservedStack> {
    const key = keyOf(ref.cluster, name);
    const rendered = await render(ref, name, recorded, signal);
    if (rendered === null) {
      rendererOf(ref.spec).forget(key);
      followed?.forget(key);
      versionReaders.delete(key);
    }
    const entry = ref.spec.spec.stacks?.find((stack) => stack.name === name);
    const rollback = await observeRollback(ref, name, recorded[name], rendered?.ok ? rendered.value : null, signal);
    const pulled = checks.get(key);
    const desired = rendered?.ok ? ok(rendered.value.desired) : rendered;
    const { notices = [], updateGaps = [], specs: declared, linkedServices } = rendered?.ok ? rendered.value : {};
    return {
      name,
      desired,
      ...(rendered?.release && { release: rendered.release }),
      notices: notices.map((notice) => withName(notice, ref.cluster)),
      updateGaps,
      ...(rendered?.ok &&
        entry && {
          ...findingsOf(entry)(rendered.value.file),
          versions: versionsOf(ref, name, rendered.value, recorded[name]),
        }),
      ...(declared && { specs: declared }),
      ...(linkedServices && { linkedServices }),
      inProgress: running.get(key)?.work ?? null,
      last: results.get(key) ?? null,
      ...(pulled && { pulled }),
      ...rollback,
    };
  }

  return {
    async observe(ref, recorded, signal) {
      const names = new Set([...(ref.spec.spec.stacks ?? []).map(({ name }) => name), ...Object.keys(recorded)]);
      const stacks = withoutSharedPorts(
        await mapLimit([...names], MAX_PARALLEL_RENDERS, (name) => observeStack(ref, name, recorded, signal)),
      );
      return withoutRouteConflicts(ref.spec, stacks);
    },
    start(ref, provider, step, signal) {
      const key = keyOf(ref.cluster, step.stack);
      const previous = running.get(key);
      previous?.stop.abort();
      const stop = new AbortController();
      const combinedSignal = AbortSignal.any([signal, stop.signal]);
      results.delete(key);
      // A check is valid only until its deployment is over.
      if (step.kind !== 'deploy') checks.delete(key);
      const services = 'services' in step ? { services: step.services } : {};
      const work: StackWork = { kind: step.kind, hash: step.hash, ...services };
      const finished = (previous?.finished ?? Promise.resolve())
        .then(() => gate(() => executeStep(ref, provider, step, combinedSignal), combinedSignal))
        .catch((error): WorkResult => ({ problem: describeStackError(error) }))
        .then((result) => {
          if (running.get(key)?.stop === stop) running.delete(key);
          if (combinedSignal.aborted) return;
          results.set(key, { ...work, ...result });
          if (result.pulled) checks.set(key, { hash: step.hash, ...result.pulled });
          hints.notify(ref.cluster);
        });
      running.set(key, { work, stop, finished });
    },
    async changed() {
      const keys = await Promise.all(
        [...new Set([dockerRenderer, simulatedRenderer])].map((instance) => instance.changed()),
      );
      return [...keys.flat(), ...(followed?.changed() ?? [])].map((key) => key.split(' ')[0] as ClusterName);
    },
    isSubmitting: (cluster) =>
      [...running].some(([key, { work }]) => work.kind === 'deploy' && key.startsWith(keyOf(cluster, ''))),
    images: imageSupply,
    imageChecks: createImageChecks({ run, env }, closed.signal),
    hints: hints.subscribe,
    async close() {
      closed.abort();
      for (const { stop } of running.values()) stop.abort();
      await Promise.all([
        followed?.close(),
        imageSupply.close(),
        ...[...running.values()].map(({ finished }) => finished),
      ]);
    },
  };
}
