import type { Engine } from '../../../docker/engine.ts';
import { isStatus } from '../../../docker/problems.ts';

/** @param path an Engine API object, such as `/volumes/vol-1`. Rejects if the engine fails with anything but a 404. */
export async function isGone(engine: Engine, path: string, signal: AbortSignal): Promise<boolean> {
  try {
    await engine.call({ method: 'GET', path }, signal);
    return false;
  } catch (error) {
    if (isStatus(error, 404)) return true;
    throw error;
  }
}
