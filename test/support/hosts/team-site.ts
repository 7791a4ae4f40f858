import { execFile } from 'node:child_process';
import { copyFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { stringify } from 'yaml';
import { buildOnce } from '../engine/build-once.ts';
import { type Builder, startBuilder } from '../engine/builder.ts';
import { startManagersSite } from './managers.ts';

/** A server that `skep init` has set up, a git repository with a built project, and clones of it. */

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const run = promisify(execFile);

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
  'compose.yaml': stringify({ name: 'shop', services: { web }, volumes: { rows: null } }),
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

/** @param servers the first one gets the cluster */
export async function startTeamSite(name: string, servers: readonly string[]) {
  const site = await startManagersSite(name, servers, { managers: 0 });
  const { hosts, laptop } = site;
  const origin = join(dirname(laptop), 'origin.git');
  let builder: Builder | undefined;
  async function down(): Promise<void> {
    await site.down();
    builder?.remove();
  }

  function actorIn(directory: string, user: string) {
    const identity = Object.fromEntries(
      ['AUTHOR', 'COMMITTER'].flatMap((role) => [
        [`GIT_${role}_NAME`, user],
        [`GIT_${role}_EMAIL`, `${user}@shop.test`],
      ]),
    );
    async function attempt(script: string, variables: Readonly<Record<string, string>> = {}) {
      const skep = `${process.execPath} ${join(ROOT, 'bin/skep.js')}`;
      const own = { USER: user, SUDO_USER: '', NO_COLOR: '1', COLUMNS: '4000', SKEP: skep };
      const env = { ...process.env, ...builder?.env, ...identity, ...own, ...variables };
      const { code = 0, stdout } = await run('sh', ['-ec', `exec 2>&1; skep() { $SKEP "$@"; }; ${script}`], {
        cwd: directory,
        env,
      }).catch((error) => error);
      return { code: code as number, text: stdout as string };
    }
    async function type(script: string, variables?: Readonly<Record<string, string>>): Promise<string> {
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
      init: async (server: string) =>
        type(
          `skep init root@${hosts.addressOf(server)} -F ${hosts.sshConfig} --archive ${await site.archive()} --yes-i-know prod`,
        ),
    };
  }

  let clones = 0;
  async function clone(user: string, ...flags: readonly string[]) {
    const directory = join(dirname(laptop), `${user}-${clones++}`);
    await run('git', ['clone', '--quiet', ...flags, `file://${origin}`, directory]);
    return actorIn(directory, user);
  }
  const urlOf = (server: string, path = '/'): string => `http://${hosts.addressOf(server)}:8080${path}`;
  const [first = ''] = servers;

  try {
    const ana = actorIn(laptop, 'ana');
    rmSync(join(laptop, 'clusters'), { recursive: true });
    for (const [file, text] of Object.entries(FILES)) ana.write(file, text);
    copyFileSync(await buildOnce('service-image', '--tar'), join(laptop, 'base.tar'));
    builder = await startBuilder(site.engine, 'classic', 'skep-manager:28.5');
    await ana.init(first);
    await ana.type(`git init -q --bare -b main ${origin}; git init -q -b main; git remote add origin file://${origin}`);
    await ana.type('git add . && git commit -qm "Version 1" && git push -qu origin main');
    return {
      ...site,
      down,
      ana,
      clone,
      /** Runs the release job of manifests/ci in a new shallow clone. */
      async job(variables: Readonly<Record<string, string>> = {}) {
        const runner = await clone('ci', '--depth=1');
        const result = await runner.attempt(`sh ${join(ROOT, 'manifests/ci/release.sh')}`, variables);
        return { ...result, changes: await runner.type('git status --porcelain') };
      },
      /** The version and the key that the service runs with. */
      page: async (server = first) => (await (await fetch(urlOf(server))).text()).trim(),
      /** Writes two rows a second until `stop`, which returns those that the service has acknowledged. */
      startWriting() {
        const rows: string[] = [];
        let isStopped = false;
        const writing = (async () => {
          for (let row = 0; !isStopped; row++) {
            const request = fetch(urlOf(first, `/cgi-bin/write?${row}`), { signal: AbortSignal.timeout(5_000) });
            if ((await request.then((response) => response.text()).catch(String)) === 'stored\n') rows.push(`${row}`);
            await setTimeout(500);
          }
        })();
        return async function stop(): Promise<readonly string[]> {
          isStopped = true;
          await writing;
          return rows;
        };
      },
      rowsOn: async (server: string) =>
        (await hosts.on(server, 'sh', '-c', 'docker exec $(docker ps -qf name=shop_web) cat /data/rows')).split('\n'),
    };
  } catch (error) {
    await down();
    throw error;
  }
}

export type TeamSite = Awaited<ReturnType<typeof startTeamSite>>;
