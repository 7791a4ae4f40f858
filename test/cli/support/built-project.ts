import { chmodSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { delimiter, join } from 'node:path';
import { json } from 'node:stream/consumers';
import { expect, onTestFinished } from 'vitest';
import { ok } from '../../../src/base/result.ts';
import { END_OF_TAR, tarEntry, tarOf } from '../../../src/docker/tar.ts';
import { sha256 } from '../../../src/model/hash.ts';
import { aProject, specOf, WRITTEN } from './compose-project.ts';
import { aNode, aStatus, putStatus } from './status-builder.ts';

const HTTPS = { acme: { email: 'ops@shop.test', directory: 'https://127.0.0.1:1/dir' } };

/** `cp` serves the archive that is named after its path. */
const DOCKER = `#!/bin/sh
here=\${0%/*}
echo "$*" >>"$here/calls"
case "$1 $2" in
  'buildx bake') cat >/dev/null; while [ "$1" != --metadata-file ]; do shift; done; echo '{}' >"$2" ;;
  'image inspect') cat "$here/image.json" ;;
  save*) cat "$here/image.tar" ;;
  push*) echo "live: digest: sha256:$(cat "$here/digest") size: 1" ;;
  create*) [ ! -e "$here/broken" ] || { echo 'no space left' >&2; exit 1; }; echo container ;;
  cp*) cat "$here/paths/$(echo "\${3#*:}" | tr / _)" 2>/dev/null || { echo 'Could not find the file' >&2; exit 1; } ;;
esac
`;

/**
 * A project on a cluster of the manager m1 and the worker w1, with a docker client that only pretends to build. The
 * nodes report every image as present.
 */
export async function aBuiltProject(services: object, rest: object = {}) {
  const composeOf = (all: object) => JSON.stringify({ services: all, volumes: { uploads: {}, data: {} }, ...rest });
  const files = { 'compose.yaml': composeOf(services), 'compose.override.yaml': '{}' };
  const project = await aProject(files, specOf('prod', `provider: local\n  https: ${JSON.stringify(HTTPS)}`));
  const { dir, context } = project.harness;
  await project.put('bin', { docker: DOCKER, calls: '' });
  chmodSync(join(dir, 'bin/docker'), 0o755);

  /** Image → its `VOLUME` paths, for the images that are not built. */
  const pulled = new Map<string, readonly string[]>();
  const networks = new Map<string, { readonly Scope: string; readonly Driver: string }>();
  /** The requests to create a network. All but the first lose a race. */
  const created: unknown[] = [];
  const server = createServer((request, response) => {
    const path = decodeURIComponent(new URL(request.url ?? '', 'http://engine').pathname);
    const send = (body: unknown, status = 200) =>
      void response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
    const network = /\/networks\/(.+)/.exec(path)?.[1];
    const volumes = pulled.get(/\/images\/(.+)\/json/.exec(path)?.[1] ?? '') ?? [];
    if (network === 'create')
      return void json(request).then((body) => {
        created.push(body);
        send({ message: 'already exists' }, created.length > 1 ? 409 : 201);
      });
    if (network) return networks.has(network) ? send(networks.get(network)) : send({ message: 'not found' }, 404);
    if (/\/(containers|images)\/json$/.test(path)) return send([]);
    send({
      Arch: 'amd64',
      RepoTags: ['present'],
      RootFS: { Layers: ['layer'] },
      Config: { Volumes: Object.fromEntries(volumes.map((each) => [each, {}])) },
    });
  });
  await new Promise<void>((resolve) => server.listen(join(dir, 'node'), resolve));
  onTestFinished(() => void server.close());
  const reach = async () => ok(connect(join(dir, 'node')));
  Object.assign(context, { provider: async () => ({ reach, close: async () => {} }) });
  Object.assign(context.env, { PATH: join(dir, 'bin') + delimiter + process.env.PATH });
  const nodes = [aNode('m1', { role: 'manager' }), aNode('w1')];
  await putStatus(dir, aStatus('prod', { provider: 'local', nodes }));

  let version = 0;
  /**
   * Sets the new image that the next build yields.
   * @param paths its files and, with a slash at the end, its empty directories
   */
  async function build(Config: object, paths: readonly string[] = []): Promise<void> {
    const config = JSON.stringify({ version: ++version, rootfs: { diff_ids: ['layer'] } });
    const manifest = JSON.stringify([{ Config: 'config', Layers: ['layer'] }]);
    rmSync(join(dir, 'bin/paths'), { recursive: true, force: true });
    await project.put('bin', {
      'image.json': JSON.stringify({ Id: 'built', Config }),
      digest: sha256(config),
      'paths/.keep': '',
    });
    writeFileSync(join(dir, 'bin/image.tar'), tarOf({ config, layer: 'x', 'manifest.json': manifest }));
    for (const path of paths) {
      const entry = tarEntry('entry', path.endsWith('/') ? null : Buffer.from('x'), 0o755);
      const name = path.replace(/\/$/, '').replaceAll('/', '_');
      writeFileSync(join(dir, 'bin/paths', name), Buffer.concat([...entry, END_OF_TAR]));
    }
  }
  await build({});

  /** Runs `skep deploy`, which must not refuse the project, and returns only this run's output. */
  async function run(...flags: string[]): Promise<string> {
    const { stdout, stderr } = project.harness;
    const [out, err] = [stdout.text().length, stderr.text().length];
    const code = await project.deploy(...flags);
    const output = stdout.text().slice(out) + stderr.text().slice(err);
    expect(code, output).toBe(WRITTEN);
    return output;
  }
  return {
    ...project,
    pulled,
    networks,
    created,
    build,
    run,
    edit: (all: object) => project.put('My.Shop', { 'compose.yaml': composeOf(all) }),
    entry: () => project.spec().stacks[0],
    calls: () => readFileSync(join(dir, 'bin/calls'), 'utf8'),
  };
}
