import { join } from 'node:path';
import type { Clock } from '../base/clock.ts';
import { describeError } from '../base/events.ts';
import { CliError } from '../base/exit.ts';
import { type Server, serveOnLoopback } from '../base/loopback.ts';
import type { Random } from '../base/random.ts';
import { replaceFile } from '../base/replace-file.ts';
import { assertSqliteLoads } from '../controller/store/need-sqlite.ts';
import type { Engine } from '../docker/engine.ts';
import type { OpenRegionOptions } from '../local-aws/client/region.ts';
import { openRegion } from '../local-aws/region.ts';
import { hasResources } from '../local-aws/services/cloudformation/records.ts';
import { INSTANCE_IMAGE } from '../local-aws/services/ec2/images.ts';
import { openStore, persistentIdOf, type Store } from '../local-aws/store.ts';
import { clientEngine } from '../providers/local/client-engine.ts';
import { MINIMAL_PRIVILEGES } from '../providers/local/doctor/test-node.ts';
import { createHostEngine, DEFAULT_HOST } from '../providers/local/host.ts';
import { dindHostConfig } from '../providers/local/machine-options.ts';

export interface RegionDeps {
  /** Reads one of skep's environment variables. */
  readonly variable: (name: string) => string | undefined;
  readonly clock: Clock;
  readonly random: Random;
  /** Writes a line to stderr. */
  readonly log: (line: string) => void;
}

/** The file in which the process that serves a region records its URL. */
export const addressFile = ({ directory }: OpenRegionOptions): string => join(directory, 'address');

/** Opens the region and serves it on loopback. Returns null if another process has it open. */
export async function serveRegion(
  options: OpenRegionOptions,
  { variable, clock, random, log }: RegionDeps,
  signal: AbortSignal,
): Promise<Server | null> {
  assertSqliteLoads();
  const store = openStore(join(options.directory, 'store.sqlite'));
  if (!store) return null;
  const { host } = clientEngine(variable, DEFAULT_HOST);
  const engine = createHostEngine(host, clock);
  const closers = [store.close, engine.close] as (() => unknown)[];
  const close = async (): Promise<void> => {
    for (const closer of closers.toReversed()) await closer();
  };
  try {
    assertSameEngine(store, host, options);
    await assertEngineReachable(engine, host, signal);
    const region = openRegion({
      store,
      engine,
      clock,
      random,
      imageOf,
      hostConfig: await dindHostConfig(PRIVILEGED),
      lesserConfig: await dindHostConfig({ ...PRIVILEGED, ...MINIMAL_PRIVILEGES }),
      logs: join(options.directory, 'logs'),
      notify: (text) => log(`${text}\n`),
      report: (error) => log(`${describeError(error)}\n`),
    });
    closers.push(region.close);
    // The secret is persistent, so that an address exported in a shell stays valid.
    const secret = persistentIdOf('address', store, random);
    const server = await serveOnLoopback(region.app, secret, options.port).catch((error: NodeJS.ErrnoException) => {
      throw error.code === 'EADDRINUSE'
        ? new CliError(`Port ${options.port} is already in use. Specify another one with --port`)
        : error;
    });
    closers.push(server.close);
    await replaceFile(addressFile(options), server.url);
    return { url: server.url, close };
  } catch (error) {
    await close();
    throw error;
  }
}

/** On a different engine, all instances would appear to be missing and be recreated. */
function assertSameEngine(store: Store, host: string, { directory }: OpenRegionOptions): void {
  const collection = store.collection<string>('engine', { account: '', region: '' });
  const previousHost = collection.get('') ?? host;
  if (previousHost !== host && hasResources(store))
    throw new CliError(
      `The stacks in ${directory} are on the Docker engine ${previousHost}, but docker now uses ${host}.\n` +
        `To continue with these stacks: export DOCKER_HOST=${previousHost}\nIf that engine is permanently gone, delete ${directory}.`,
    );
  collection.put('', host);
}

/** Interrupted operations resume as soon as the region opens. Without an engine they would fail and roll back. */
async function assertEngineReachable(engine: Engine, host: string, signal: AbortSignal): Promise<void> {
  await engine.call({ method: 'GET', path: '/version', limitMs: 10_000 }, signal).catch((error) => {
    signal.throwIfAborted();
    throw new CliError(`Docker is unreachable, so nothing was done: ${describeError(error)} (${host})`);
  });
}

const PRIVILEGED = { privileged: true, capAdd: [], securityOpt: [], cgroup: 'host', binds: [] } as const;

/**
 * Maps EC2 image IDs, which are not Docker images, to the default instance image. A Docker image name is used as is.
 */
const imageOf = (image: string): string => (/^(?!ami-)[a-z0-9]/.test(image) ? image : INSTANCE_IMAGE);
