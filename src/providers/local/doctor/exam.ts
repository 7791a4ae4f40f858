import { release } from 'node:os';
import process from 'node:process';
import type { Clock } from '../../../base/clock.ts';
import { describeError } from '../../../base/events.ts';
import type { Random } from '../../../base/random.ts';
import { isVersionRefused } from '../../../docker/engine.ts';
import type { HostPreflight } from '../../host-preflight.ts';
import { createHostEngine, describePlace, type EnginePlace } from '../host.ts';
import { readEngineFacts } from './engine-facts.ts';
import { readHostFacts } from './host-facts.ts';
import { tryNode } from './node-trial.ts';

export interface ExamOptions {
  readonly find: (signal: AbortSignal) => Promise<EnginePlace>;
  readonly clock: Clock;
  readonly random: Random;
  /** Called before a slow operation, e.g. a download. */
  readonly onProgress: (text: string) => void;
}

/** Checks the local Docker engine and its host. */
export function createHostExam({ find, clock, random, onProgress }: ExamOptions): HostPreflight {
  let place = '';
  let socket = '';
  const host = createHostEngine(async (signal) => {
    const found = await find(signal);
    place = describePlace(found);
    socket = found.host.replace('unix://', '');
    return found;
  }, clock);
  return {
    async engine(signal) {
      try {
        const { facts, kernel, dataRoots } = await readEngineFacts(host, clock, signal);
        const isHere = process.platform === 'linux' && kernel === release();
        const under = { root: '/', release: kernel, dataRoots };
        return { answers: true, facts: { ...facts, place, socket, host: isHere ? await readHostFacts(under) : null } };
      } catch (error) {
        signal.throwIfAborted();
        return { answers: false, why: describeError(error), refusesOurVersion: isVersionRefused(error) };
      }
    },
    tryNode: (local, pull, signal) => tryNode({ host, clock, random, onProgress }, local, pull, signal),
    close: () => host.close(),
  };
}
