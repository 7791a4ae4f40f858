import { randomBytes } from 'node:crypto';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { latestBuildErrors } from '../../src/operations/deploy/build/snapshot-race.ts';
import { buildOnce } from '../support/engine/build-once.ts';
import { type BuiltCluster, startBuiltCluster } from '../support/real-cluster/built-cluster.ts';

const DOCKERFILE = `FROM scratch
ADD base.tar /
COPY large /
COPY version /www/index.html
CMD ["/entry", "httpd", "-f", "-p", "8080", "-h", "/www"]
`;
const service = { build: '.', stop_grace_period: '1s', deploy: { endpoint_mode: 'dnsrr' } };

let site: BuiltCluster;
beforeAll(async () => {
  site = await startBuiltCluster('large', { managers: 1, workers: {} }, { builder: 'containerd', nodes: 'containerd' });
});
afterAll(() => site?.down());

it('exports a large image once, and then only its changed layer', async () => {
  const project = join(site.parent, 'app');
  const write = (name: string, content: string | Buffer) => writeFile(join(project, name), content);
  await mkdir(project);
  await write('base.tar', await readFile(await buildOnce('service-image', '--tar')));
  await write('large', randomBytes(51_000_000));
  await write('Dockerfile', DOCKERFILE);
  await write(
    'compose.yaml',
    JSON.stringify({ services: { web: { ...service, ports: ['8080:8080'] }, worker: service } }),
  );
  async function release(version: string) {
    await write('version', version);
    const since = new Date().toISOString();
    const output = await site.succeed('deploy', 'large', project, '--yes', '--timeout', '3m');
    const period = [`--since=${since}`, `--until=${new Date().toISOString()}`];
    const isWhole = (await site.builder.docker('events', ...period, '--filter=event=save')) !== '';
    return { page: await site.request('/'), isWhole, unit: /^Sent .* (.B)\)/m.exec(output)?.[1] };
  }
  expect(await release('one')).toEqual({ page: 'one', isWhole: true, unit: 'MB' });
  expect(await release('two')).toEqual({ page: 'two', isWhole: false, unit: 'kB' });
  expect(await site.imageOf('app_worker')).toBe(await site.imageOf('app_web'));
});

it("finds the error of a failed build in buildx's history", async () => {
  const caller = { env: { ...process.env, ...site.builder.env }, signal: new AbortController().signal };
  expect(await latestBuildErrors(1, caller)).toBe('');
  await writeFile(join(site.parent, 'Dockerfile'), 'FROM scratch\nCOPY absent /\n');
  await expect(site.builder.docker('buildx', 'build', site.parent)).rejects.toThrow();
  expect(await latestBuildErrors(1, caller)).toContain('"/absent": not found');
});
