import { execFile } from 'node:child_process';
import { copyFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { stringify } from 'yaml';
import { buildOnce } from './engine/build-once.ts';

/** A git repository with a built project, and the people and jobs that release it from their clones. */

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const run = promisify(execFile);

type Variables = Readonly<Record<string, string>>;

export const PRODUCTION_ENV = 'KEY=swordfish1\nTOKEN=swordfish2\n';

const web = {
  build: { context: '.', args: ['TOKEN'] },
  environment: ['KEY'],
  volumes: ['rows:/data'],
  stop_grace_period: '1s',
  // The kernel of the tests has no IPVS.
  ports: [{ target: 8080, published: 8080, mode: 'host' }],
  deploy: { endpoint_mode: 'dnsrr', update_config: { monitor: '1s' }, labels: { 'skep.backup': 'files' } },
};
const FILES = {
  Dockerfile: `FROM scratch
ADD base.tar /
COPY --chmod=755 write /www/cgi-bin/write
COPY version /
ARG TOKEN
RUN echo "building with $TOKEN"
CMD ["/entry", "sh", "-c", "echo $(cat /version) $KEY >/www/index.html; exec httpd -f -p 8080 -h /www"]
`,
  write: `#!/bin/sh
echo "$QUERY_STRING" >>/data/rows || exit 1
printf 'Content-Type: text/plain\\r\\n\\r\\nstored\\n'
`,
  version: '1',
  '.env': PRODUCTION_ENV,
  '.gitignore': '.env\n',
  '.dockerignore': '.git\n.env\n',
};

/** @param root the directory of a built version of skep */
export const skepIn = (root: string): string => `${process.execPath} ${join(root, 'bin/skep.js')}`;

/** The version and the key that the service at this address runs with. */
export const pageAt = async (address: string): Promise<string> =>
  (await (await fetch(`http://${address}:8080/`)).text()).trim();

function actorIn(directory: string, user: string, shared: Variables) {
  const identity = Object.fromEntries(
    ['AUTHOR', 'COMMITTER'].flatMap((role) => [
      [`GIT_${role}_NAME`, user],
      [`GIT_${role}_EMAIL`, `${user}@shop.test`],
    ]),
  );
  async function attempt(script: string, variables: Variables = {}) {
    const own = { USER: user, SUDO_USER: '', NO_COLOR: '1', COLUMNS: '4000', SKEP: skepIn(ROOT) };
    const env = { ...process.env, ...shared, ...identity, ...own, ...variables };
    const startedAt = Date.now();
    const { code = 0, stdout } = await run('sh', ['-ec', `exec 2>&1; skep() { $SKEP "$@"; }; ${script}`], {
      cwd: directory,
      env,
    }).catch((error) => error);
    const withoutBuild = stdout.replace(/^(#\d+ .*)?\n/gm, '');
    console.log(`${user}$ ${script}\n${withoutBuild}Exit code ${code} after ${Date.now() - startedAt} ms`);
    return { code: code as number, text: stdout as string };
  }
  async function type(script: string, variables?: Variables): Promise<string> {
    const { code, text } = await attempt(script, variables);
    if (code !== 0) throw new Error(`${script} exited with ${code}:\n${text}`);
    return text;
  }
  function write(file: string, text: string): void {
    mkdirSync(dirname(join(directory, file)), { recursive: true });
    writeFileSync(join(directory, file), text);
  }
  return {
    directory,
    attempt,
    type,
    write,
    async pushVersion(version: string): Promise<void> {
      write('version', version);
      await type(`git commit -qam 'Version ${version}' && git push -q`);
    },
  };
}

export type Actor = ReturnType<typeof actorIn>;

/**
 * Writes the project to Ana's directory, `laptop`. The clones and the repository are created next to it.
 * @param env for every command
 * @param services more Compose services, besides `web`
 */
export async function createTeam(laptop: string, env: Variables, services: object = {}) {
  const ana = actorIn(laptop, 'ana', env);
  rmSync(join(laptop, 'clusters'), { recursive: true });
  for (const [file, text] of Object.entries(FILES)) ana.write(file, text);
  ana.write('compose.yaml', stringify({ name: 'shop', services: { web, ...services }, volumes: { rows: null } }));
  copyFileSync(await buildOnce('service-image', '--tar'), join(laptop, 'base.tar'));
  const repository = join(dirname(laptop), 'origin.git');
  const origin = `file://${repository}`;
  await ana.type(`git init -q --bare -b main ${repository}; git init -q -b main; git remote add origin ${origin}`);

  let clones = 0;
  async function clone(user: string, ...flags: readonly string[]): Promise<Actor> {
    const directory = join(dirname(laptop), `${user}-${clones++}`);
    await run('git', ['clone', '--quiet', ...flags, origin, directory]);
    return actorIn(directory, user, env);
  }

  return {
    ana,
    clone,
    /** Commits and pushes all of Ana's files. */
    pushProject: () => ana.type('git add . && git commit -qm "Version 1" && git push -qu origin main'),
    /** Runs the release job of manifests/ci in a new shallow clone. */
    async job(variables: Variables = {}) {
      const runner = await clone('ci', '--depth=1');
      const result = await runner.attempt(`sh ${join(ROOT, 'manifests/ci/release.sh')}`, variables);
      return { ...result, changes: await runner.type('git status --porcelain') };
    },
  };
}
