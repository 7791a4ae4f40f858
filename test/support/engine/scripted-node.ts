import { posix } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import type { Engine, EngineCall } from '../../../src/docker/engine.ts';
import { EngineError } from '../../../src/docker/engine-error.ts';
import type { ClusterName } from '../../../src/model/ids.ts';
import type { ContainerMount, JobContext } from '../../../src/providers/swarm/data/job.ts';

export const VOLUMES_DIRECTORY = '/var/lib/docker/volumes';

export interface HostConfig {
  readonly Mounts?: readonly ContainerMount[];
  readonly Binds?: readonly string[];
  readonly MaskedPaths?: readonly string[];
  readonly SecurityOpt?: readonly string[];
}

interface ScriptedNodeOptions {
  /** The files and directories on the node, besides its volumes. */
  readonly paths?: readonly string[];
  /** The volumes on the node, with their driver options. */
  readonly volumes?: Readonly<Record<string, Readonly<Record<string, string>>>>;
  /** The responses to other GET requests, by path. */
  readonly responses?: Readonly<Record<string, unknown>>;
  /** What other scripts print, by name. */
  readonly output?: Readonly<Record<string, string>>;
}

/** An engine that runs no script. It records the containers of data jobs, and answers for the scripts that inspect. */
export function aScriptedNode({
  paths = [],
  volumes: initial = {},
  responses = {},
  output = {},
}: ScriptedNodeOptions = {}) {
  const containers: { hostConfig: HostConfig; input: string; readonly script: string }[] = [];
  /** The container specs of the services that jobs create. */
  const services: Pick<HostConfig, 'Mounts'>[] = [];
  const volumes = new Map<string, object>();
  const deleted: string[] = [];
  const addVolume = (Name: string, Options: unknown, Labels: unknown = {}) => {
    const volume = { Name, Driver: 'local', Mountpoint: `${VOLUMES_DIRECTORY}/${Name}/_data`, Options, Labels };
    if (!volumes.has(Name)) volumes.set(Name, volume);
    return volumes.get(Name);
  };
  for (const [name, options] of Object.entries(initial)) addVolume(name, options);
  const containerAt = (path: string) => containers[Number(path.split('/')[2])];

  function outputOf({ script, input }: (typeof containers)[number]): string {
    const requested = /SKEP_PATHS='([^']*)'/.exec(input)?.[1]?.split('\n') ?? [];
    const location = { type: 'directory', fileSystem: 'ext4', isMountPoint: false, hasMountsBelow: false };
    if (script === 'inspect-paths.sh')
      return requested.map((path) => JSON.stringify({ requested: path, path, ...location })).join('\n');
    if (script !== 'list-entries.sh') return output[script] ?? '';
    const all = [...paths, ...[...volumes.keys()].map((name) => `${VOLUMES_DIRECTORY}/${name}`)];
    return all.filter((path) => requested.includes(posix.dirname(path))).join('\n');
  }

  async function call({ method, path, body, query }: EngineCall): Promise<unknown> {
    const { Name = '', DriverOpts, Labels, HostConfig } = (body ?? {}) as Record<string, never>;
    if (method === 'GET' && path in responses) return responses[path];
    if (path === '/info')
      return {
        SystemTime: '2027-01-02T03:04:05Z',
        DockerRootDir: '/var/lib/docker',
        SecurityOptions: ['name=seccomp'],
        Swarm: { NodeID: 'n1' },
      };
    if (path === '/volumes/create') return addVolume(Name, DriverOpts, Labels);
    if (path === '/volumes') {
      const kind = /skep\.kind=([\w-]+)/.exec(JSON.stringify(query))?.[1];
      const has = (volume: object) => !kind || JSON.stringify(volume).includes(`"skep.kind":"${kind}"`);
      return { Volumes: [...volumes.values()].filter(has) };
    }
    if (path.startsWith('/volumes/')) {
      const name = path.slice('/volumes/'.length);
      if (!volumes.has(name)) throw new EngineError(404, 'no such volume');
      return method === 'DELETE' ? volumes.delete(name) && deleted.push(name) : volumes.get(name);
    }
    if (path === '/containers/create') {
      const container = {
        hostConfig: HostConfig as unknown as HostConfig,
        input: '',
        get script() {
          return /SKEP_SCRIPT='?([\w.-]+)/.exec(container.input)?.[1] ?? '';
        },
      };
      return { Id: String(containers.push(container) - 1) };
    }
    if (path === '/services/create')
      services.push((body as { TaskTemplate: { ContainerSpec: object } }).TaskTemplate.ContainerSpec);
    if (path.startsWith('/services/') && method === 'GET') throw new EngineError(404, 'no such service');
    return method === 'GET' ? [] : { StatusCode: 0 };
  }

  const engine = {
    call,
    async hijack({ path }: EngineCall) {
      const container = containerAt(path);
      return new PassThrough({
        transform(chunk, _, done) {
          if (container) container.input += chunk;
          done();
        },
      });
    },
    async stream({ path }: EngineCall) {
      const container = containerAt(path);
      const payload = Buffer.from(container ? outputOf(container) : '');
      const header = Buffer.from([1, 0, 0, 0, 0, 0, 0, 0]);
      header.writeUInt32BE(payload.length, 4);
      return Readable.from([Buffer.concat([header, payload])]);
    },
  } as unknown as Engine;
  const context: JobContext = {
    engine,
    manager: engine,
    cluster: 'prod' as ClusterName,
    service: 'app',
    repository: { to: 'none', env: {}, image: 'restic' },
    signal: new AbortController().signal,
  };
  return { context, containers, services, deleted };
}
