import type { Clock } from '../../base/clock.ts';
import type { Failpoint } from '../../base/failpoint.ts';
import { createGate } from '../../base/gate.ts';
import { withTimeout } from '../../base/limit.ts';
import { fail, ok, type Result } from '../../base/result.ts';
import type { Engine } from '../../docker/engine.ts';
import { segment } from '../../docker/engine.ts';
import { imageNames } from '../../docker/image-names.ts';
import { isStatus, oneLine, toProblem, tryEngineCall } from '../../docker/problems.ts';
import { pullImage, readProgress } from '../../docker/pull.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import { type Problem, refused } from '../../model/problem.ts';
import type { ClusterRef } from '../refs.ts';

/** A node image is 100–350 MB, which takes minutes on a slow link. */
const PULL_TIMEOUT_MS = 30 * 60_000;
/** A pull that fails within this time returns its error directly. A longer one is reported as in progress. */
const PULL_WAIT_MS = 1_500;
/** Copying 300 MB through an exec stream takes about 10 s (measured). */
const LOAD_TIMEOUT_MS = 10 * 60_000;
const TAG_TIMEOUT_MS = 30_000;
/** Maximum concurrent image loads. Each reads from and unpacks to the host's disk. */
const MAX_CONCURRENT_LOADS = 3;

export interface MachineImages {
  /** Ensures that the host's engine has the node image, and starts a pull if not. */
  ensure(ref: ClusterRef, signal: AbortSignal): Promise<Result<void, Problem>>;
  /** The IDs of the host's images, by reference. Missing images are omitted. */
  resolve(references: readonly string[], signal: AbortSignal): Promise<Readonly<Record<string, string>>>;
  load(machine: MachineId, engine: Engine, image: string, signal: AbortSignal): Promise<Result<void, Problem>>;
}

export interface ImagesOptions {
  readonly host: Engine;
  readonly clock: Clock;
  /** Aborts the pulls in progress. */
  readonly closed: AbortSignal;
  readonly onPulled: (cluster: ClusterName) => void;
  readonly failpoint: Failpoint;
}

export function createImages({ host, clock, closed, onPulled, failpoint }: ImagesOptions): MachineImages {
  const pulls = new Map<string, Promise<Result<void, Problem>>>();
  const loadGate = createGate(MAX_CONCURRENT_LOADS);

  async function resolveImageId(reference: string, signal: AbortSignal): Promise<string | null> {
    try {
      return (await host.call<{ Id: string }>({ method: 'GET', path: `/images/${segment(reference)}/json` }, signal))
        .Id;
    } catch (error) {
      if (isStatus(error, 404)) return null;
      throw error;
    }
  }

  async function pull(image: string): Promise<Result<void, Problem>> {
    try {
      await withTimeout(clock, PULL_TIMEOUT_MS, closed, (signal) => pullImage(host, image, signal));
      return ok(undefined);
    } catch (error) {
      const reason = oneLine(error instanceof Error ? error.message : String(error));
      const detail = `${image} is not on this Docker engine and could not be pulled: ${reason}`;
      return refused(detail, 'spec.local.image');
    }
  }

  /**
   * Waits briefly for the pull. Its result is cached until a caller receives it, after which the next call starts a new
   * pull.
   */
  async function awaitPull(ref: ClusterRef, image: string, signal: AbortSignal): Promise<Result<void, Problem>> {
    const pending = pulls.get(image) ?? pull(image);
    if (!pulls.has(image)) {
      pulls.set(image, pending);
      pending.then(() => onPulled(ref.cluster)).catch(() => {}); // it never rejects
    }
    try {
      const result = await withTimeout(clock, PULL_WAIT_MS, signal, () => pending);
      pulls.delete(image);
      return result;
    } catch (error) {
      signal.throwIfAborted();
      const problem = toProblem(error, image);
      return fail({
        ...problem,
        kind: 'unreachable',
        what: image,
        detail: 'the image is being pulled to this Docker engine',
      });
    }
  }

  return {
    async ensure(ref, signal) {
      const { image } = ref.spec.spec.local;
      const imageId = await tryEngineCall(image, signal, () => resolveImageId(image, signal));
      if (!imageId.ok) return imageId;
      return imageId.value === null ? awaitPull(ref, image, signal) : ok(undefined);
    },

    async resolve(references, signal) {
      const ids = await Promise.all(
        references.map(async (reference) => [reference, await resolveImageId(reference, signal)] as const),
      );
      return Object.fromEntries(ids.filter((entry): entry is [string, string] => entry[1] !== null));
    },

    load(machine, engine, image, signal) {
      const copy = async (innerSignal: AbortSignal): Promise<void> => {
        const path = `/images/${segment(image)}/get`;
        const body = await host.stream({ method: 'GET', path, limitMs: LOAD_TIMEOUT_MS }, innerSignal);
        failpoint('load-image:during');
        const query = { quiet: true };
        const loaded = await readProgress(
          await engine.stream(
            { method: 'POST', path: '/images/load', query, body, limitMs: LOAD_TIMEOUT_MS },
            innerSignal,
          ),
        );
        const { tag, extraTags } = imageNames(image);
        const id = segment(loaded[0] ?? '');
        for (const name of [...extraTags, tag].filter(
          (candidate) => loaded.length === 1 && !loaded.includes(candidate),
        )) {
          const [, repo, tagName] = /^(.+):(.+)$/.exec(name) ?? [];
          const query = { repo, tag: tagName };
          await engine.call({ method: 'POST', path: `/images/${id}/tag`, query, limitMs: TAG_TIMEOUT_MS }, innerSignal);
        }
      };
      return tryEngineCall(
        `${machine}'s engine`,
        signal,
        () => loadGate(() => withTimeout(clock, LOAD_TIMEOUT_MS, signal, copy), signal),
        (error) =>
          isStatus(error, 404)
            ? {
                kind: 'refused',
                field: 'spec.local.preloadImages',
                detail: `${image} is not on this Docker engine: pull or build it there first`,
              }
            : null,
      );
    },
  };
}
