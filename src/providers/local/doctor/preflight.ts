import { release } from 'node:os';
import process from 'node:process';
import type { Clock } from '../../../base/clock.ts';
import { describeError } from '../../../base/events.ts';
import type { Random } from '../../../base/random.ts';
import { isVersionRefused } from '../../../docker/engine.ts';
import type { HostPreflight } from '../../host-preflight.ts';
import { createHostEngine, describeEndpoint, type EngineEndpoint } from '../host.ts';
import { readEngineFacts } from './engine-facts.ts';
import { readHostFacts } from './host-facts.ts';
import { tryNode } from './test-node.ts';

export interface HostPreflightOptions {
  readonly find: (signal: AbortSignal) => Promise<EngineEndpoint>;
  readonly clock: Clock;
  readonly random: Random;
  /** Called before a slow operation, e.g. a download. */
  readonly onProgress: (text: string) => void;
}

/** Checks the local Docker engine and its host. */
export function createHostPreflight({ find, clock, random, onProgress }: HostPreflightOptions): HostPreflight {
  let location = '';
  let socket = '';
  const host = createHostEngine(async (signal) => {
    const endpoint = await find(signal);
    location = describeEndpoint(endpoint);
    socket = endpoint.host.replace('unix://', '');
    return endpoint;
  }, clock);
  return {
    async engine(signal) {
      try {
        const { facts, kernel, dataRoots } = await readEngineFacts(host, clock, signal);
        const isSameHost = process.platform === 'linux' && kernel === release();
        const hostLocation = { root: '/', release: kernel, dataRoots };
        return {
          answers: true,
          facts: { ...facts, location, socket, host: isSameHost ? await readHostFacts(hostLocation) : null },
        };
      } catch (error) {
        signal.throwIfAborted();
        return { answers: false, why: describeError(error), isApiIncompatible: isVersionRefused(error) };
      }
    },
    tryNode: (local, pull, signal) => tryNode({ host, clock, random, onProgress }, local, pull, signal),
    close: () => host.close(),
  };
}
