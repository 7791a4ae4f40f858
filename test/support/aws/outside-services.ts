import { execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createReadStream, readFileSync, statSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { DEFAULT_RESTIC_IMAGE } from '../../../src/model/cluster-spec/backups-schema.ts';
import { sha256 } from '../../../src/model/hash.ts';
import { importServer } from '../databases/servers.ts';
import { buildOnce } from '../engine/build-once.ts';
import { type RealEngine, SERVICE_IMAGE } from '../engine/real-engine.ts';
import { ECR_REGISTRY, type LaunchBed } from './launched.ts';

const MANIFEST = 'application/vnd.docker.distribution.manifest.v2+json';

/**
 * What a launched cluster uses outside its account, on the address that its instances can reach: Docker Hub and ECR, a
 * restic repository, a git server and a webhook receiver.
 * @param images further images on the engine that Docker Hub offers
 */
export async function startOutsideServices({ engine, directory, host }: LaunchBed, images: readonly string[] = []) {
  async function importImage(tar: string, image: string, changes: readonly string[]): Promise<void> {
    // The test engine is Docker 20.10, which refuses this instruction in an import.
    const supported = changes.filter((change) => !change.startsWith('STOPSIGNAL'));
    await engine.docker('import', ...supported.flatMap((change) => ['--change', change]), tar, image);
  }
  await importServer({ importImage }, 'postgres-17');
  await importImage(await buildOnce('data-image', 'restic'), DEFAULT_RESTIC_IMAGE, ['ENTRYPOINT ["/entry"]']);
  const serve = ['rclone', 'serve', 'restic', '--addr', `${host}:8000`, '/data'];
  await engine.docker('run', '-d', '--name', 'repository', '--network', 'host', DEFAULT_RESTIC_IMAGE, ...serve);
  const { manifests, blobs } = await exportImages(engine, join(directory, 'registry'), images);

  const [notifications, ecrPulls]: [string[], string[]] = [[], []];
  async function respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { url = '', method, headers, socket } = request;
    const isEcr = headers.host === ECR_REGISTRY;
    const [, name = '', kind, reference = ''] = /^\/v2\/(?:library\/)?(.+)\/(manifests|blobs)\/(.+)/.exec(url) ?? [];
    // Every repository in ECR has the test service.
    const manifest = manifests.get(reference) ?? manifests.get(isEcr ? SERVICE_IMAGE : `${name}:${reference}`);
    const blob = blobs.get(reference);
    if (method === 'POST') {
      notifications.push(await text(request));
      response.end();
    } else if (isEcr && headers.authorization !== `Basic ${btoa('AWS:none')}`)
      response.writeHead(401, { 'www-authenticate': 'Basic realm="ecr"' }).end();
    else if (kind === 'manifests' && manifest) {
      if (isEcr) ecrPulls.push(socket.remoteAddress ?? '');
      const described = { 'content-length': manifest.length, 'docker-content-digest': `sha256:${sha256(manifest)}` };
      response.writeHead(200, { 'content-type': MANIFEST, ...described }).end(manifest);
    } else if (blob) createReadStream(blob).pipe(response.writeHead(200, { 'content-length': statSync(blob).size }));
    else response.writeHead(url === '/v2/' ? 200 : 404).end();
  }
  const server = createServer((request, response) => {
    response.setHeader('docker-distribution-api-version', 'registry/2.0');
    void respond(request, response);
  });
  await once(server.listen(80, host), 'listening');

  const repositories = join(directory, 'git');
  execFileSync('git', ['init', '-q', '--bare', '-b', 'main', join(repositories, 'clusters.git')]);
  const daemon = join(String(execFileSync('git', ['--exec-path'])).trim(), 'git-daemon');
  const options = [`--base-path=${repositories}`, '--export-all', '--enable=receive-pack', `--listen=${host}`];
  const git = spawn(daemon, options, { stdio: 'ignore' });

  return {
    gitUrl: `git://${host}:9418/clusters.git`,
    backupsUrl: `rest:http://${host}:8000/`,
    webhookUrl: `http://${host}/webhook`,
    /** The bodies that the webhook has received. */
    notifications: notifications as readonly string[],
    /** The addresses that have requested a manifest from ECR with a valid token. */
    ecrPulls: ecrPulls as readonly string[],
    close() {
      git.kill();
      server.close().closeAllConnections();
    },
  };
}

/** Returns manifests by tag and by digest, and files by digest. The layers stay uncompressed, which saves CPU time. */
async function exportImages(engine: RealEngine, directory: string, others: readonly string[]) {
  await mkdir(directory);
  await engine.docker('tag', SERVICE_IMAGE, 'busybox:latest');
  const archive = `${directory}.tar`;
  const tags = ['postgres:17', DEFAULT_RESTIC_IMAGE, SERVICE_IMAGE, 'busybox:latest', ...others];
  await engine.docker('save', '-o', archive, ...tags);
  await promisify(execFile)('tar', ['-xf', archive, '-C', directory]);
  const read = (file: string): string => readFileSync(join(directory, file), 'utf8');
  const [manifests, blobs] = [new Map<string, string>(), new Map<string, string>()];
  function descriptorOf(type: string, file: string, digest: string) {
    blobs.set(digest, join(directory, file));
    return { mediaType: `application/vnd.docker.${type}`, size: statSync(join(directory, file)).size, digest };
  }
  const images: { Config: string; RepoTags: string[]; Layers: string[] }[] = JSON.parse(read('manifest.json'));
  for (const { Config, RepoTags, Layers } of images) {
    const digests: string[] = JSON.parse(read(Config)).rootfs.diff_ids;
    const manifest = JSON.stringify({
      ...{ schemaVersion: 2, mediaType: MANIFEST },
      config: descriptorOf('container.image.v1+json', Config, `sha256:${sha256(read(Config))}`),
      layers: Layers.map((file, index) => descriptorOf('image.rootfs.diff.tar', file, digests[index] ?? '')),
    });
    for (const key of [...RepoTags, `sha256:${sha256(manifest)}`]) manifests.set(key, manifest);
  }
  return { manifests, blobs };
}
