// Shared by the benchmarks that need one node: a local cluster whose only manager runs the tasks.
import { execFile, execFileSync } from 'node:child_process';
import { get } from 'node:http';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { runnerImport } from 'vite';
import { document, image, measured, openPlace } from './place.mjs';

export const SERVICE_IMAGE = 'skep-test-service:1';
export const CLUSTER = 'one';

const PLUGINS = '/usr/local/lib/docker/cli-plugins';
const ANSWER_TIMEOUT_MS = 180_000;
const POLL_MS = 25;
const EVENT_LABELS = {
  service: { create: 'submitted', update: 'updated' },
  container: { start: 'started', 'health_status: healthy': 'healthy', kill: 'stopped', die: 'exited' },
};

/** Returns null if the server does not answer. */
const request = (host, port) =>
  new Promise((resolve) => {
    get({ host, port, agent: false, signal: AbortSignal.timeout(250) }, (response) =>
      response.toArray().then(
        (chunks) => resolve(chunks.join('').trim()),
        () => resolve(null),
      ),
    ).on('error', () => resolve(null));
  });

/** Returns the place once its cluster is Ready. `options` are those of `openPlace`. */
export async function openSingleNode(name, options = {}) {
  const place = await openPlace(name, { images: `${image.split(':')[1]},service`, logLevel: 'debug', ...options });
  // Clients connect to the node's own address, so no port is forwarded from this machine.
  const local = `    follow: false\n    preloadImages: ["${SERVICE_IMAGE}"]\n`;
  /** Replaces the spec. `fields` are added to `spec`. */
  function declare(fields = {}) {
    const lines = Object.entries({ deletionPolicy: 'Delete', ...fields }).map(
      ([key, value]) => `  ${key}: ${JSON.stringify(value)}\n`,
    );
    place.commit(CLUSTER, document(CLUSTER, place.subnet(1), 1, 0, { spec: lines.join(''), local }));
  }
  const docker = async (...args) => (await promisify(execFile)('docker', args, { env: place.env })).stdout.trim();
  try {
    declare();
    await place.untilPhase(CLUSTER, 'Ready');
    const node = await docker('ps', '-q', '--filter', `label=skep.cluster=${CLUSTER}`, '--filter', 'name=-managers-');
    const address = await docker('inspect', '-f', '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}', node);
    return {
      ...place,
      declare,
      ...nodeTools(docker, node, address),
    };
  } catch (error) {
    await place.close();
    throw error;
  }
}

/**
 * Like `openSingleNode`, for a server that `skep init` has set up, and that runs the controller.
 * @param prepare gets the site and the server's name before `skep init`
 */
export async function openInstalledNode(name, prepare = async (_site, _server) => {}) {
  const { startManagersSite, MANAGERS_SERVICE_IMAGE } = (
    await runnerImport(join(measured, 'test/support/hosts/managers.ts'))
  ).module;
  const site = await startManagersSite(name, ['s1'], { managers: 0 });
  const { engine, hosts, laptop } = site;
  const address = hosts.addressOf('s1');
  const env = { ...process.env, DOCKER_HOST: engine.dockerHost };
  try {
    await hosts.docker('s1', 'tag', MANAGERS_SERVICE_IMAGE, SERVICE_IMAGE);
    await prepare(site, 's1');
    const flags = [
      '-F',
      hosts.sshConfig,
      '--archive',
      await site.archive(),
      '--name',
      CLUSTER,
      '--yes-i-know',
      CLUSTER,
    ];
    const { code, text } = await site.skep('init', `root@${address}`, ...flags);
    if (code !== 0) throw new Error(text);
  } catch (error) {
    await site.down();
    throw error;
  }
  return {
    env,
    image: 'skep-manager:28.5',
    specs: join(laptop, 'clusters'),
    paths: ['--specs', join(laptop, 'clusters'), '--status', join(laptop, 'status'), '--state', join(laptop, '.skep')],
    docker: (...args) => execFileSync('docker', args, { env, encoding: 'utf8' }).trim(),
    close: site.down,
    ...nodeTools(engine.docker, 's1', address),
  };
}

/** @param docker runs the client of the engine on which the node's container runs */
function nodeTools(docker, node, address) {
  return {
    address,
    /** Returns the time at which a port of the node first answers with this text. */
    async firstAnswer(port, text) {
      for (const end = Date.now() + ANSWER_TIMEOUT_MS; Date.now() < end; await sleep(POLL_MS))
        if ((await request(address, port)) === text) return Date.now();
      throw new Error(`port ${port} did not answer with ${text}`);
    },
    /** The node's events about a project's services and containers, each as `[time, label]`. */
    async eventsOf(project, began, ended) {
      const [since, until] = [began, ended].map((ms) => (ms / 1_000).toFixed(3));
      const lines = await docker('exec', node, 'docker', 'events', '--since', since, '--until', until, '--format=json');
      return lines
        .split('\n')
        .flatMap((line) => (line ? JSON.parse(line) : []))
        .flatMap(({ Type, Action, Actor, timeNano }) => {
          const service = new RegExp(`^${project}[-_]([a-z]+)`).exec(Actor.Attributes?.name ?? '')?.[1];
          const label = EVENT_LABELS[Type]?.[Action];
          return service && label ? [[timeNano / 1e6, `${service} ${label}`]] : [];
        });
    },
    /** Installs a plugin of the docker client on the node. */
    async installPlugin(name, source) {
      await docker('exec', node, 'mkdir', '-p', PLUGINS);
      await docker('cp', '--follow-link', source, `${node}:${PLUGINS}/docker-${name}`);
    },
    /** Runs a shell script on the node, and returns its output. */
    onNode: (script, ...args) => docker('exec', node, 'sh', '-ec', script, ...args),
    copyToNode: (source, target) => docker('cp', '--follow-link', source, `${node}:${target}`),
  };
}
