import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { EventSink } from '../base/events.ts';
import { replaceFile } from '../base/replace-file.ts';
import { clientEngine } from '../providers/local/client-engine.ts';
import { DEFAULT_HOST, describeEndpoint, type EngineEndpoint } from '../providers/local/host.ts';
import { createLocalProvider } from '../providers/local/provider.ts';
import type { Provider } from '../providers/provider.ts';
import type { ProviderDeps } from './provider-needs.ts';

export interface LocalEngineDeps extends Omit<ProviderDeps, 'specs' | 'stateTable' | 'table' | 'version'> {
  /** Docker's default socket. Tests override it. */
  readonly defaultHost?: string;
}

/** The file in the state directory that records which engine hosts the clusters. */
const engineFileIn = (state: string): string => join(state, 'docker-engine');

/**
 * Selects the engine for local clusters: DOCKER_HOST, else the engine that already hosts them, else the Docker CLI's
 * current engine. Without the second rule, `docker context use` would make skep recreate all clusters on another
 * engine.
 */
export async function findEngine(deps: LocalEngineDeps, signal: AbortSignal): Promise<EngineEndpoint> {
  const { variable, defaultHost = DEFAULT_HOST } = deps;
  const location = clientEngine(variable, defaultHost);
  if (variable('DOCKER_HOST')) return location;
  const engineFile = engineFileIn(deps.state);
  const recordedHost = (await readFile(engineFile, 'utf8').catch(() => '')).trim();
  if (recordedHost !== '')
    return { host: recordedHost, source: `skep's clusters are on this engine, according to ${engineFile}` };
  // Earlier versions wrote no such file, and always used this engine.
  if (location.host !== defaultHost && (await engineHasClusters(deps, defaultHost, signal)))
    return { host: defaultHost, source: "skep's clusters are on this engine" };
  return location;
}

async function engineHasClusters(deps: LocalEngineDeps, dockerHost: string, signal: AbortSignal): Promise<boolean> {
  const provider = createLocalProvider({ ...deps, dockerHost });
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
export function createLocal(deps: LocalEngineDeps, log?: EventSink): Provider {
  let location: EngineEndpoint | null = null;
  let hasLogged = false;
  let recordedHost: string | null = null;
  const provider = createLocalProvider({
    ...deps,
    dockerHost: async (signal) => {
      location = await findEngine(deps, signal);
      return location;
    },
  });

  if (log === undefined) return provider;

  async function recordHost(host: string): Promise<void> {
    if (host === recordedHost || deps.variable('DOCKER_HOST')) return;
    const path = engineFileIn(deps.state);
    await (host === '' ? rm(path, { force: true }) : replaceFile(path, `${host}\n`));
    recordedHost = host;
  }

  return {
    ...provider,
    records: {
      ...provider.records,
      async list(signal) {
        const list = await provider.records.list(signal);
        if (!list.ok || location === null) return list;
        if (!hasLogged) log.emit('SKP418', { what: describeEndpoint(location) });
        hasLogged = true;
        await recordHost(list.value.length > 0 ? location.host : '').catch(() => {}); // retried at the next listing
        return list;
      },
    },
  };
}
