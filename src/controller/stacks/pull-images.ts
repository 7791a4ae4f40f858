import { systemClock } from '../../base/clock.ts';
import { mapLimit } from '../../base/concurrency.ts';
import { RequestTimeoutError, withTimeout } from '../../base/limit.ts';
import { ignoreStatus } from '../../docker/containers.ts';
import { createEngine, type Engine, segment } from '../../docker/engine.ts';
import { EngineError } from '../../docker/engine-error.ts';
import { oneLine } from '../../docker/problems.ts';
import { pullImage } from '../../docker/pull.ts';
import type { MachineId } from '../../model/ids.ts';
import { hasDigest } from '../../model/image-reference.ts';
import { describeProblem } from '../../model/problem.ts';
import type { ImagePull, PulledImages } from '../../model/stack.ts';
import type { Provider } from '../../providers/provider.ts';
import type { ClusterRef } from '../../providers/refs.ts';
import { dialAhead } from './dial-ahead.ts';
import { findMissingBind } from './missing-bind.ts';
import { authFor, type RegistryLogins } from './registry/registry-logins.ts';

/** Has nodes pull a deployment's images through their own engines, with their own mirrors and certificates. */

const MAX_PARALLEL_NODES = 16;
/** On AWS, reaching a node takes a few seconds. */
const NODE_TIMEOUT_MS = 15_000;
/** A node that has an image does not wait longer than this to learn whether the tag has moved. */
const REFRESH_TIMEOUT_MS = 10_000;
/** The variables that identify the software in an image. Others may be secret. */
const VERSION_VARIABLE = /^\w+_(MAJOR|VERSION)=|^PGDATA=/;
/** Engines report other architectures under names that differ from those in images. */
const COMPARABLE_ARCHITECTURES = ['amd64', 'arm64'];

interface ApiImage {
  readonly Architecture?: string;
  readonly RootFS?: { readonly Layers?: readonly string[] };
  readonly Config?: { readonly Env?: readonly string[] | null } | null;
}

interface PullOptions {
  readonly cluster: ClusterRef['cluster'];
  readonly provider: Pick<Provider, 'reach'>;
  /** The credentials that the services will have. */
  readonly logins: RegistryLogins;
  /** The time limit for one image on one node. */
  readonly limitMs: number;
  /** The node whose image a tag without a digest must name. The tag may have moved to another major version. */
  readonly sameAs?: MachineId;
}

type Failure = Pick<PulledImages['failures'][number], 'problem' | 'isUnknown'>;
type Outcome = { readonly image: ApiImage } | Failure;

export async function pullImages(
  pulls: readonly ImagePull[],
  options: PullOptions,
  signal: AbortSignal,
): Promise<PulledImages> {
  const successes: PulledImages['successes'][number][] = [];
  const failures: PulledImages['failures'][number][] = [];
  const env: Record<string, PulledImages['env'][string]> = {};
  const nodes = new Map(pulls.flatMap((pull) => pull.nodes).map((node) => [node.machine, node]));
  await mapLimit([...nodes.values()], MAX_PARALLEL_NODES, async ({ machine, hostname, arch }) => {
    const engine = engineOf(machine, options, signal);
    const currentImages = new Map<string, Promise<ApiImage | undefined>>();
    function inspectCurrent(image: string): Promise<ApiImage | undefined> {
      const started = currentImages.get(image) ?? inspect(engine, image, signal).catch(() => undefined);
      currentImages.set(image, started);
      return started;
    }
    const outcomes = new Map<string, Promise<Outcome>>();
    async function check({ service, image, current, binds }: ImagePull): Promise<void> {
      const started = outcomes.get(image) ?? provideImage(engine, image, arch, options, signal);
      outcomes.set(image, started);
      const outcome = await started;
      if (!('image' in outcome)) return void failures.push({ service, hostname, ...outcome });
      const bindFailure = binds && (await checkBinds(engine, image, binds, signal));
      if (bindFailure) failures.push({ service, hostname, ...bindFailure });
      if (bindFailure && !bindFailure.isUnknown) return;
      const difference = await compareImage(image, outcome.image, options, signal);
      if (difference) return void failures.push({ service, hostname, problem: difference, isUnknown: true });
      successes.push({ service, hostname });
      const running = current === undefined ? undefined : await inspectCurrent(current);
      env[service] = {
        ...env[service],
        pulled: versionsOf(outcome.image),
        ...(running && { current: versionsOf(running) }),
      };
    }
    const own = pulls.filter((pull) => pull.nodes.some((node) => node.machine === machine));
    await Promise.all(own.map(check)).finally(() => engine.close());
  });
  signal.throwIfAborted();
  return { successes, failures: failures.sort((a, b) => a.hostname.localeCompare(b.hostname)), env };
}

/** Why a pulled image may not be the one on `options.sameAs`, or null. Compares layers, because IDs depend on the image store. */
async function compareImage(
  image: string,
  pulled: ApiImage,
  options: PullOptions,
  signal: AbortSignal,
): Promise<string | null> {
  const { sameAs } = options;
  if (sameAs === undefined || hasDigest(image)) return null;
  const engine = engineOf(sameAs, options, signal);
  try {
    const layers = (await inspect(engine, image, signal))?.RootFS?.Layers;
    return layers && layers.join() === pulled.RootFS?.Layers?.join()
      ? null
      : `the service has no image digest, and ${image} is not the same image as on ${sameAs}`;
  } catch (error) {
    return `cannot inspect ${image} on ${sameAs}: ${oneLine((error as Error).message)}`;
  } finally {
    engine.close();
  }
}

function engineOf(machine: MachineId, { cluster, provider }: PullOptions, signal: AbortSignal): Engine {
  // One connection for the requests, and one for the first pull.
  const connections = dialAhead((dialSignal) => provider.reach(cluster, machine, null, dialSignal), 2, signal);
  const engine = createEngine({
    clock: systemClock,
    poolSize: 2,
    limitMs: NODE_TIMEOUT_MS,
    async connect(dialSignal) {
      const connection = await connections.dial(dialSignal);
      if (connection.ok) return connection.value;
      throw new Error(describeProblem(connection.problem));
    },
  });
  return {
    ...engine,
    close() {
      engine.close();
      connections.close();
    },
  };
}

/** Like a task, a node falls back to its own copy of an image if the pull fails. */
async function provideImage(
  engine: Engine,
  image: string,
  arch: string,
  options: PullOptions,
  signal: AbortSignal,
): Promise<Outcome> {
  try {
    const existing = await inspect(engine, image, signal);
    const request = { ...authFor(image, options.logins), ...(existing && { limitMs: REFRESH_TIMEOUT_MS }) };
    const pull = () =>
      withTimeout(systemClock, options.limitMs, signal, (inner) => pullImage(engine, image, inner, request));
    const problem = existing && hasDigest(image) ? null : await pull().then(() => null, describePullError);
    // This request also shows whether a failed pull was the node's answer, or a lost connection.
    const local = await inspect(engine, image, signal);
    if (!local) return { problem: problem ?? 'the image is missing after the pull' };
    const { Architecture = '' } = local;
    const isForeign =
      Architecture !== arch && [Architecture, arch].every((name) => COMPARABLE_ARCHITECTURES.includes(name));
    return isForeign
      ? { problem: `the image is built for ${Architecture}, but the node is ${arch}` }
      : { image: local };
  } catch (error) {
    // The engine rejects an invalid reference with 400.
    const isRejected = error instanceof EngineError && error.status === 400;
    return { problem: oneLine((error as Error).message), ...(!isRejected && { isUnknown: true }) };
  }
}

const checkBinds = (
  engine: Engine,
  image: string,
  binds: readonly string[],
  signal: AbortSignal,
): Promise<Failure | null> =>
  findMissingBind(engine, image, binds, signal).then(
    (missing) => (missing === null ? null : { problem: `the node has no ${missing}, which the service binds` }),
    (error: Error) => ({ problem: `cannot check its binds: ${oneLine(error.message)}`, isUnknown: true }),
  );

const describePullError = (error: Error): string =>
  error instanceof RequestTimeoutError ? `the pull timed out: ${error.message}` : oneLine(error.message);

const inspect = (engine: Engine, image: string, signal: AbortSignal) =>
  engine.call<ApiImage>({ method: 'GET', path: `/images/${segment(image)}/json` }, signal).catch(ignoreStatus(404));

const versionsOf = ({ Config }: ApiImage): Readonly<Record<string, string>> =>
  Object.fromEntries(
    (Config?.Env ?? [])
      .filter((entry) => VERSION_VARIABLE.test(entry))
      .map((entry) => [entry.slice(0, entry.indexOf('=')), entry.slice(entry.indexOf('=') + 1)]),
  );
