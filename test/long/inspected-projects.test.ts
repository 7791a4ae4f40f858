import { appendFile, copyFile, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { ON_SERVER, SKEP } from '../../src/model/commands.ts';
import { buildOnce } from '../support/engine/build-once.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { type BuiltCluster, startBuiltCluster } from '../support/real-cluster/built-cluster.ts';
import { startSkep } from '../support/real-cluster/controller-process.ts';
import { runAdvice } from '../support/run-advice.ts';

/** What `skep deploy` reads from real images and a real swarm, and what a client sees after its advice. */

/** The test engines' kernel has no IPVS, which virtual IPs need. */
const deploy = { endpoint_mode: 'dnsrr' };
const BASE = 'FROM scratch\nADD base.tar /\n';

let site: BuiltCluster;
beforeAll(async () => {
  const stores = { builder: 'classic', nodes: 'classic' } as const;
  site = await startBuiltCluster('prod', { managers: 1, workers: { web: 1 } }, stores);
});
afterAll(() => site?.down());

async function aProject(name: string, files: Readonly<Record<string, string>>) {
  const directory = join(site.parent, name);
  await mkdir(directory);
  await copyFile(await buildOnce('service-image', '--tar'), join(directory, 'base.tar'));
  const write = (file: string, text: string) => writeFile(join(directory, file), text);
  for (const [file, text] of Object.entries(files)) await write(file, text);
  return { directory, write, args: ['deploy', 'prod', directory, '--yes', '--timeout', '4m'] };
}
const onNode = (node: string, line: string) => site.cluster.engine.docker('exec', node, 'sh', '-c', line);
const nodeOf = (service: string) =>
  site.cluster.swarm('service', 'ps', '--filter=desired-state=running', '--format={{.Node}}', service);

describe('a service that binds its source code', () => {
  let project: Awaited<ReturnType<typeof aProject>>;

  it('is refused while its image lacks the code, and serves it after the advised line', async () => {
    const web = { build: '.', volumes: ['.:/app'], ports: ['8081:8081'], expose: [9000], deploy };
    project = await aProject('source', {
      'compose.yaml': stringify({ services: { web } }),
      Dockerfile: `${BASE}WORKDIR /app\nVOLUME /data\nCMD ["/entry", "sh", "./start"]\n`,
      start: 'exec serve 8081 "from the source"\n',
    });
    const { code, output } = await site.skep(...project.args, '--edition', '1');
    expect([code, output]).toEqual([2, expect.stringContaining('could not start')]);
    expect([await site.cluster.swarm('service', 'ls', '-q'), await site.builder.docker('ps', '-aq')]).toEqual(['', '']);
    expect(await site.builder.docker('volume', 'ls', '-q')).toBe('');

    await appendFile(join(project.directory, 'Dockerfile'), `${/add "(.+?)" to Dockerfile/.exec(output)?.[1]}\n`);
    const result = await site.succeed(...project.args, '--edition', '1');
    expect(await onNode(await nodeOf('source_web'), 'wget -qO- http://127.0.0.1:8081')).toBe('from the source');
    expect(result).not.toContain('COPY . /app" to');
    expect(result).toContain('source_web does not listen on its exposed port 9000');
  });

  it("saves the files of its image's VOLUME with the command that precedes their loss", async () => {
    const node = await nodeOf('source_web');
    const inTask = (line: string) => `docker exec $(docker ps -qf name=source_web) sh -c '${line}'`;
    await onNode(node, inTask('echo order >/data/row'));
    const unconfirmed = await site.skep('deploy', 'prod', project.directory, '--edition', '2');
    expect([unconfirmed.code, unconfirmed.output]).toEqual([1, expect.stringContaining(`run on ${node}:`)]);
    await runAdvice(unconfirmed.output, ON_SERVER.copyFromTask('source_web', '/data'), (line) =>
      onNode(node, `cd /tmp && ${line}`),
    );
    expect(await onNode(node, 'cat /tmp/source_web-data/row')).toBe('order');

    expect(await site.succeed(...project.args, '--edition', '2')).toContain('web starts with an empty /data');
    expect(await onNode(await nodeOf('source_web'), inTask('ls /data'))).toBe('');
  });
});

describe("a project's own Traefik, with the Docker provider", () => {
  let project: Awaited<ReturnType<typeof aProject>>;
  const dockerfileOf = (command: string) =>
    `${BASE}VOLUME /tmp\nHEALTHCHECK --interval=1s CMD wget -qO /dev/null http://127.0.0.1:8000/\nCMD ["/entry", "sh", "-c", "${command}"]\n`;

  it('serves its site on two nodes after the advice about its network and its placement', async () => {
    const traefik = {
      build: 'traefik',
      command: ['--providers.docker', '--entrypoints.web.address=:8080'],
      volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro'],
      ports: ['8080:8080'],
      depends_on: ['web'],
    };
    const labels = [
      'traefik.http.routers.web.rule=PathPrefix(`/`)',
      'traefik.http.services.web.loadbalancer.server.port=8000',
    ];
    const common = { networks: ['edge'], deploy };
    const services = { traefik: { ...traefik, ...common }, web: { build: '.', labels, ...common } };
    project = await aProject('site', {
      'compose.yaml': stringify({ services, networks: { edge: { external: true } } }),
      Dockerfile: dockerfileOf('exec serve 8000 one'),
      '.dockerignore': 'traefik\n',
    });
    await mkdir(join(project.directory, 'traefik'));
    await copyFile(await buildOnce('traefik.sh'), join(project.directory, 'traefik/base.tar'));
    await project.write('traefik/Dockerfile', `${BASE}ENTRYPOINT ["/usr/bin/traefik"]\n`);
    const manager = await site.cluster.node('managers');
    await onNode(manager, 'docker network create edge');

    const { output } = await site.skep('deploy', 'prod', project.directory);
    expect(output).not.toContain('Swarm provider');
    await runAdvice(output, ON_SERVER.removeNetwork('edge'), (line) => onNode(manager, line));
    await runAdvice(output, SKEP.docker('prod', 'network create --driver overlay --attachable edge'), async (line) => {
      // The builder's docker client, which `site.skep` uses, reaches no other engine.
      const { workspace, engine } = site.cluster;
      const command = startSkep(workspace, line.split(' ').slice(1), { DOCKER_HOST: engine.dockerHost });
      expect(await command.ended, command.log()).toBe(0);
    });
    const [, keys = '', edit = ''] = /give (.*) this: (.*)/.exec(output) ?? [];
    const override = Object.fromEntries(keys.split(', ').map((key) => [key, parse(edit)]));
    await project.write('compose.skep.yaml', stringify({ services: override }));

    expect(await site.succeed(...project.args)).not.toMatch(/external network|Docker provider|pinned/);
    expect(await eventually('Traefik finds web', 30_000, () => site.request('/'))).toBe('one');
  });

  it("keeps serving when a release fails the Dockerfile's HEALTHCHECK", async () => {
    await project.write('Dockerfile', dockerfileOf('exec sleep 1000'));
    let isDone = false;
    const release = site.skep(...project.args).finally(() => (isDone = true));
    const responses = new Set<string>();
    while (!isDone) {
      responses.add(await site.request('/').catch(() => 'failed'));
      await new Promise((resolve) => setTimeout(resolve, 2_000));
    }
    const { code, output } = await release;
    expect([code, [...responses, await site.request('/')]], output).toEqual([1, ['one', 'one']]);
  });
});
