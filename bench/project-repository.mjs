// @ts-check
// For the benchmark `projects`: a small application in its own git repository, and its pipeline.
import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { parse, stringify } from 'yaml';
import { program, root } from './place.mjs';
import { CLUSTER, SERVICE_IMAGE } from './single-node.mjs';

/** Shorter than the default of five minutes, so that no release is still watched when the idle time starts. */
const WATCH_SECONDS = 30;
const PORT = 8080;
/** The server has it. No registry listens there, so resolving its digest fails at once. */
const PULLED_IMAGE = '127.0.0.1:1/service:1';
const GIT = 'git -c user.name=Ada -c user.email=ada@shop.test';
/** The test engines' kernel has no IPVS, which virtual IPs need. */
const deploy = { endpoint_mode: 'dnsrr' };

/** Three to eight services: a built web server with a health check, a store with a volume, and workers. */
function composeFile(name, index) {
  const idle = { image: PULLED_IMAGE, command: ['sleep', '100000'], deploy };
  const healthcheck = { test: ['CMD', 'wget', '-qO', '/dev/null', `http://127.0.0.1:${PORT}/`] };
  const workers = Array.from({ length: 1 + (index % 6) }, (_, i) => [`worker${i}`, idle]);
  const services = {
    web: {
      build: '.',
      healthcheck: { ...healthcheck, interval: '30s', start_period: '30s', start_interval: '1s' },
      deploy,
    },
    store: { ...idle, volumes: ['data:/data'] },
    ...Object.fromEntries(workers),
  };
  return { name, services, volumes: { data: null } };
}

/**
 * Every third project has two domains.
 * @param {{ base: string, spec: string, https: object, env: NodeJS.ProcessEnv }} team `spec` is the text that `skep init` wrote
 * @param {number} index from 0
 */
export async function createProject({ base, spec, https, env }, index) {
  const name = `app${index}`;
  const directory = join(base, name);
  const hosts = [`${name}.test`, ...(index % 3 === 1 ? [`www.${name}.test`] : [])];
  const compose = composeFile(name, index);
  const entry = {
    ...{ name, format: 'Compose', edition: 2, released: true, compose: [`stacks/${name}/compose.yaml`] },
    routes: hosts.map((host) => ({ host, service: 'web', port: PORT })),
    ...{ onFailure: 'Rollback', watch: `${WATCH_SECONDS}s` },
  };
  const document = parse(spec);
  const files = {
    [`clusters/${CLUSTER}.yaml`]: stringify({ ...document, spec: { ...document.spec, https, stacks: [entry] } }),
    'compose.yaml': stringify(compose, { aliasDuplicateObjects: false }),
    Dockerfile: `FROM ${SERVICE_IMAGE}\nCOPY version /version\nCMD ["sh", "-c", "exec serve ${PORT} $(cat /version)"]\n`,
    '.gitignore': '/status\n/.skep\n',
    '.dockerignore': '*\n!version\n',
  };
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, file)), { recursive: true });
    writeFileSync(join(directory, file), text);
  }
  const options = {
    cwd: directory,
    env: { ...env, NO_COLOR: '1', TIMEOUT: '5m', SKEP: `${process.execPath} ${program}` },
  };
  const shell = (script) => promisify(execFile)('sh', ['-ec', `exec 2>&1; ${script}`], options);
  await shell(
    `git init -qb main --bare ../${name}.git; git init -qb main; git remote add origin file://${directory}.git`,
  );

  let versions = 0;
  /** Commits a one-line change, and returns the text that the new version serves. */
  async function commit() {
    const version = `${name}-v${++versions}`;
    await shell(`echo ${version} >version; git add .; ${GIT} commit -qm ${version}; git push -qu origin main`);
    return version;
  }
  await commit();
  return {
    name,
    hosts,
    serviceCount: Object.keys(compose.services).length,
    commit,
    /** Runs the pipeline's job. */
    release: (flags = '') => shell(`sh ${root}manifests/ci/release.sh ${flags}`),
    routeFlag: (host) => `--route ${host}=web:${PORT}`,
  };
}
