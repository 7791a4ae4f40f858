import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { EventSink } from '../base/events.ts';
import { replaceFile } from '../cli/edit/replace-file.ts';
import { clientEngine } from '../providers/local/client-engine.ts';
import { DEFAULT_HOST, describePlace, type EnginePlace } from '../providers/local/host.ts';
import { createLocalProvider } from '../providers/local/provider.ts';
import type { Provider } from '../providers/provider.ts';
import type { ProviderNeeds } from './provider-needs.ts';

export interface PlaceNeeds extends Omit<ProviderNeeds, 'specs' | 'stateTable' | 'table' | 'version'> {
  /** Docker's default socket. Tests override it. */
  readonly ownHost?: string;
}

/** The file in the state directory that records which engine hosts the clusters. */
const engineFileIn = (state: string): string => join(state, 'docker-engine');

/**
 * Selects the engine for local clusters: DOCKER_HOST, else the engine that already hosts them, else the Docker CLI's
 * current engine. Without the second rule, `docker context use` would make skep recreate all clusters on another
 * engine.
 */
export async function findEngine(needs: PlaceNeeds, signal: AbortSignal): Promise<EnginePlace> {
  const { variable, ownHost = DEFAULT_HOST } = needs;
  const place = clientEngine(variable, ownHost);
  if (variable('DOCKER_HOST')) return place;
  const note = engineFileIn(needs.state);
  const noted = (await readFile(note, 'utf8').catch(() => '')).trim();
  if (noted !== '') return { host: noted, because: `skep's clusters are on this engine, according to ${note}` };
  // Earlier versions wrote no such file, and always used this engine.
  if (place.host !== ownHost && (await engineHasClusters(needs, ownHost, signal)))
    return { host: ownHost, because: "skep's clusters are on this engine" };
  return place;
}

async function engineHasClusters(needs: PlaceNeeds, dockerHost: string, signal: AbortSignal): Promise<boolean> {
  const provider = createLocalProvider({ ...needs, dockerHost });
  try {
    const list = await provider.records.list(signal);
    return list.ok && list.value.length > 0;
  } finally {
    await provider.close();
  }
}

/**
 * With `log`, which only the controller passes, the provider logs once which engine it uses and why, and maintains the
 * engine file while clusters exist.
 */
export function createLocal(needs: PlaceNeeds, log?: EventSink): Provider {
  let place: EnginePlace | null = null;
  let isTold = false;
  let noted: string | null = null;
  const provider = createLocalProvider({
    ...needs,
    dockerHost: async (signal) => {
      place = await findEngine(needs, signal);
      return place;
    },
  });

  if (log === undefined) return provider;

  async function note(host: string): Promise<void> {
    if (host === noted || needs.variable('DOCKER_HOST')) return;
    const path = engineFileIn(needs.state);
    await (host === '' ? rm(path, { force: true }) : replaceFile(path, `${host}\n`));
    noted = host;
  }

  return {
    ...provider,
    records: {
      ...provider.records,
      async list(signal) {
        const list = await provider.records.list(signal);
        if (!list.ok || place === null) return list;
        if (!isTold) log.emit('SKP418', { what: describePlace(place) });
        isTold = true;
        await note(list.value.length > 0 ? place.host : '').catch(() => {}); // retried at the next listing
        return list;
      },
    },
  };
}
