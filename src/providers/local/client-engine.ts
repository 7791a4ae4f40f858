import { readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { CONTEXT_OF_A_CLUSTER } from '../../model/docker-context.ts';
import { sha256 } from '../../model/hash.ts';
import type { EnginePlace } from './host.ts';

interface Context {
  readonly Metadata?: { readonly Description?: string };
  readonly Endpoints?: { readonly docker?: { readonly Host?: string } };
}

/**
 * Finds the engine that `docker ps` would use, as the Docker CLI does (docker/cli, cli/command/cli.go,
 * resolveContextName). Falls back to Docker's default socket if the context is remote or does not exist.
 * @param ownHost Docker's default socket, in DOCKER_HOST format
 */
export function clientEngine(variable: (name: string) => string | undefined, ownHost: string): EnginePlace {
  const host = variable('DOCKER_HOST');
  if (host) return { host, because: 'DOCKER_HOST' };
  const directory = variable('DOCKER_CONFIG') || join(homedir(), '.docker');
  const config = readJson<{ readonly currentContext?: string }>(join(directory, 'config.json'));
  const name = variable('DOCKER_CONTEXT') || config?.currentContext || 'default';
  const ofDocker = (but: string): EnginePlace => ({ host: ownHost, because: `default Docker socket${but}` });
  if (name === 'default') return ofDocker('');
  const context = readJson<Context>(join(directory, 'contexts', 'meta', sha256(name), 'meta.json'));
  const led = context?.Endpoints?.docker?.Host;
  if (!led) return ofDocker(`, because the docker context ${name} does not exist`);
  if (context.Metadata?.Description === CONTEXT_OF_A_CLUSTER)
    return ofDocker(`, because the docker context ${name} points to a cluster`);
  if (!led.startsWith('unix://')) return ofDocker(`, because the docker context ${name} points to ${led}`);
  return { host: led, because: `docker context ${name}` };
}

/** Returns null if the file is unreadable or not JSON. The Docker CLI reports that itself on its next use. */
function readJson<T>(path: string): T | null {
  try {
    return JSON.parse(readFileSync(path, 'utf8')) as T | null;
  } catch {
    return null;
  }
}
