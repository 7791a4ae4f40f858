import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { createDjangoProject, importDjangoImages } from '../support/django/django-project.ts';
import { type Builder, startBuilder } from '../support/engine/builder.ts';
import { eventually } from '../support/engine/docker-oracle.ts';
import { startOneNodeSite } from '../support/real-cluster/one-node-site.ts';

/**
 * The first-server guide's project on one real node, with only the answers that `skep deploy` asks for: PostgreSQL, a
 * migration, a worker and uploads, without any label. Its only health check is in the Dockerfile. A client uploads files
 * with POST during each release, and the node reboots after each withdrawal.
 */

const HOST = 'crm.test';
const UPLOAD = '/?name=note';
const HEALTHCHECK = 'HEALTHCHECK --interval=2s CMD wget -qO /dev/null http://127.0.0.1:8000/health\n';
const PROGRAM = fileURLToPath(new URL('../../bin/skep.js', import.meta.url));

let site: Awaited<ReturnType<typeof startOneNodeSite>>;
let project: Awaited<ReturnType<typeof createDjangoProject>>;
let builder: Builder;

const read = (path: string) => readFile(join(project.directory, path), 'utf8');
const servedVersion = async (): Promise<string> => JSON.parse(await site.post(HOST, UPLOAD)).version;

/** Runs the first `skep deploy` on a terminal, and answers each question with yes. */
async function deployInteractively(): Promise<string> {
  const { specs, status, state } = site.cluster.workspace;
  const line = `${process.execPath} ${PROGRAM} deploy crm ${project.directory} --route ${HOST}=web:8000`;
  const env = { ...process.env, SKEP_SPECS: specs, SKEP_STATUS: status, SKEP_STATE: state, NO_COLOR: '1' };
  const child = spawn('script', ['-qec', line, '/dev/null'], {
    env: { ...env, DOCKER_HOST: site.cluster.engine.dockerHost, ...builder.env },
  });
  site.cluster.workspace.host(child);
  let output = '';
  let answers = 0;
  child.stdout.on('data', (chunk) => {
    output += String(chunk);
    for (; answers < (output.match(/\[y\/n\]/gi)?.length ?? 0); answers += 1) child.stdin.write('y\n');
  });
  const [code] = await once(child, 'close');
  console.log(output);
  expect(code).toBe(0);
  return output;
}

/** Deploys a version with one edited file, which is restored afterwards. */
async function release(version: string, path: string, edit: (text: string) => string) {
  const original = await read(path).catch(() => null);
  await project.write(path, edit(original ?? ''));
  await project.setVersion(version);
  const stop = site.startClient(HOST, UPLOAD);
  const { code, output } = await site.skep(['deploy', 'crm', project.directory, '--yes'], builder.env);
  await eventually('the site responds', 120_000, servedVersion);
  const seen = await stop();
  await (original === null ? rm(join(project.directory, path)) : project.write(path, original));
  return { code, output, ...seen, served: await servedVersion() };
}

async function versionAfterReboot(): Promise<string> {
  await site.cluster.engine.docker('restart', site.node);
  const version = await eventually('the site returns', 180_000, servedVersion);
  const since = new Date().toISOString();
  await site.cluster.until('observed again', ({ status }) => {
    const { running, declared } = status.stacks?.[0] ?? {};
    return running === declared && status.httpChecks?.every(({ passedAt = '' }) => passedAt > since) === true;
  });
  return version;
}

const crash = (text: string): string => `import missing\n${text}`;
const withdrew = (service: string) => expect.stringMatching(`withdrew the new version of [\\w, ]*crm_${service}`);

beforeAll(async () => {
  site = await startOneNodeSite('crm', 9, [HOST]);
  const { engine, workspace } = site.cluster;
  const parent = join(workspace.specs, '..');
  builder = await startBuilder(engine, 'classic');
  await importDjangoImages(engine, builder);
  await engine.docker('save', '-o', join(parent, 'images.tar'), 'postgres:17');
  await engine.docker('cp', join(parent, 'images.tar'), `${site.node}:/images.tar`);
  await engine.inNode(site.node, 'load', '-i', '/images.tar');
  project = await createDjangoProject(parent);
  for (const path of ['compose.yaml', 'compose.skep.yaml']) {
    const file = parse(await read(path), { merge: true });
    delete file.services.nginx;
    delete file.services.web.healthcheck;
    await project.write(path, JSON.stringify(file));
  }
  await project.write('Dockerfile', (await read('Dockerfile')) + HEALTHCHECK);
  await project.setVersion('1');
  expect(await deployInteractively()).toMatch(/Does uploads hold only plain files.*the old task keeps serving/s);
  await eventually('the site is served', 120_000, servedVersion);
});
afterAll(async () => {
  await site?.down();
  builder?.remove();
});

it('a crash costs no request', async () => {
  const result = await release('crash', 'crm/wsgi.py', crash);
  expect(result).toMatchObject({ code: 1, output: withdrew('web'), failures: [], served: '1' });
  expect(await versionAfterReboot()).toBe('1');
});

it('a hang costs no request', async () => {
  const hang = (text: string) => text.replace('HttpResponse("ok")', '__import__("time").sleep(3600)');
  const result = await release('hang', 'notes/views.py', hang);
  expect(result).toMatchObject({ code: 1, output: withdrew('web'), failures: [], served: '1' });
  expect(await versionAfterReboot()).toBe('1');
});

it('a failed migration costs no request', async () => {
  const result = await release('migration', 'notes/migrations/0002_broken.py', crash);
  expect(result).toMatchObject({ code: 1, output: expect.stringContaining('crm_migrate'), failures: [], served: '1' });
});

it('after a release that broke the worker, a crash costs no request, and web returns to that release', async () => {
  // On a busy machine, Django takes longer to load the worker's module than Docker monitors an update.
  const crashWorker = (text: string) => `import sys\nif "work" in sys.argv: import missing\n${text}`;
  const earlier = await release('2', 'manage.py', crashWorker);
  expect(earlier).toMatchObject({ code: 1, output: withdrew('worker'), failures: [] });
  await eventually('the new web task serves', 120_000, async () => (await servedVersion()) === '2');
  expect(await versionAfterReboot()).toBe('2');
  const result = await release('crash-again', 'crm/wsgi.py', crash);
  expect(result).toMatchObject({ code: 1, output: withdrew('web'), failures: [], served: '2' });
  expect(await versionAfterReboot()).toBe('2');
});

it('without any health check, a crash ends with the previous version serving', async () => {
  await project.write('Dockerfile', (await read('Dockerfile')).replace(HEALTHCHECK, ''));
  expect(await release('3', 'crm/wsgi.py', (text) => text)).toMatchObject({ code: 0, served: '3' });
  const result = await release('crash-unchecked', 'crm/wsgi.py', crash);
  console.log(
    `Without a check: ${result.failures.length} of ${result.requests} requests failed, and the outage took ${result.longestOutageMs / 1_000} s`,
  );
  expect(result).toMatchObject({ code: 1, output: withdrew('web'), served: '3' });
  expect(await versionAfterReboot()).toBe('3');
});
