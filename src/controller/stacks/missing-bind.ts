import type { Engine } from '../../docker/engine.ts';
import { EngineError } from '../../docker/engine-error.ts';

/** The engine validates mounts in order, and always rejects this one, so the request never creates a container. */
const INVALID_MOUNT = { Type: 'tmpfs', Target: 'skep-probe' };

/**
 * Returns the first of these host paths that a node lacks, or null. Rejects if the engine does not tell.
 * @param image any image that the node has
 */
export async function findMissingBind(
  engine: Engine,
  image: string,
  sources: readonly string[],
  signal: AbortSignal,
): Promise<string | null> {
  const binds = sources.map((Source, i) => ({ Type: 'bind', Source, Target: `/${i}`, ReadOnly: true }));
  const body = { Image: image, HostConfig: { Mounts: [...binds, INVALID_MOUNT] } };
  try {
    await engine.call({ method: 'POST', path: '/containers/create', body }, signal);
  } catch (error) {
    const { message } = error as Error;
    const missing = /bind source path does not exist: (.*)$/m.exec(message)?.[1];
    if (error instanceof EngineError && (missing || message.includes(INVALID_MOUNT.Target))) return missing ?? null;
    throw error;
  }
  throw new Error('the engine did not validate the mounts');
}
