import { createHash } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import type { RealEngine } from '../engine/real-engine.ts';

const digestOf = (data: string | Buffer): string => `sha256:${createHash('sha256').update(data).digest('hex')}`;

/**
 * A read-only registry on the loopback of a node, with two images that share one layer. Every tag names the first until `moveTags`.
 * @param files Caddy's binary, the layer, and where to write the configuration
 */
export async function startRegistry(
  engine: RealEngine,
  node: string,
  files: { readonly caddy: string; readonly layer: string; readonly config: string },
) {
  const layer = await readFile(files.layer);
  const architecture = process.arch === 'x64' ? 'amd64' : process.arch;
  const blob = (type: string, data: string | Buffer) => ({
    mediaType: `application/vnd.oci.image.${type}`,
    size: data.length,
    digest: digestOf(data),
  });
  const mediaType = 'application/vnd.oci.image.manifest.v1+json';
  function imageOf(version: string) {
    const rootfs = { type: 'layers', diff_ids: [digestOf(layer)] };
    const config = JSON.stringify({ architecture, os: 'linux', config: { Labels: { version } }, rootfs });
    const layers = [blob('layer.v1.tar', layer)];
    return {
      config,
      manifest: JSON.stringify({ schemaVersion: 2, mediaType, config: blob('config.v1+json', config), layers }),
    };
  }
  const first = imageOf('first');
  const second = imageOf('second');
  const respond = (path: string, body: string, type = 'application/json') => ({
    match: [{ path: [path] }],
    handle: [
      {
        handler: 'static_response',
        body,
        headers: { 'Content-Type': [type], 'Docker-Content-Digest': [digestOf(body)] },
      },
    ],
  });
  const routes = [
    respond('/v2/', '{}'),
    ...[first, second].flatMap(({ manifest, config }) => [
      respond(`/v2/caddy/manifests/${digestOf(manifest)}`, manifest, mediaType),
      respond(`/v2/caddy/blobs/${digestOf(config)}`, config),
    ]),
    {
      ...respond('', second.manifest, mediaType),
      match: [{ path: ['/v2/caddy/manifests/*'], file: { root: '/registry', try_files: ['/moved/'] } }],
    },
    respond('/v2/caddy/manifests/*', first.manifest, mediaType),
    {
      handle: [
        { handler: 'rewrite', uri: '/layer.tar' },
        { handler: 'file_server', root: '/registry' },
      ],
    },
  ];
  const settings = {
    admin: { disabled: true },
    logging: { logs: { default: { writer: { output: 'file', filename: '/registry/log' } } } },
    apps: { http: { servers: { registry: { listen: ['127.0.0.1:5000'], routes, logs: {} } } } },
  };
  await writeFile(files.config, JSON.stringify(settings));
  await engine.docker('exec', node, 'mkdir', '/registry');
  for (const [from, to] of [
    [files.caddy, 'caddy'],
    [files.layer, 'layer.tar'],
    [files.config, 'config.json'],
  ])
    await engine.docker('cp', `${from}`, `${node}:/registry/${to}`);
  await engine.docker('exec', '--detach', node, '/registry/caddy', 'run', '--config', '/registry/config.json');
  return {
    image: '127.0.0.1:5000/caddy:test',
    /** The images differ in their label `version`, which is `first` or `second`. */
    moveTags: () => engine.docker('exec', node, 'mkdir', '/registry/moved'),
    /** When a manifest was requested, in ms since the epoch. */
    async pulls(): Promise<readonly number[]> {
      const lines = (await engine.docker('exec', node, 'cat', '/registry/log')).split('\n');
      return lines.flatMap((line) => (line.includes('/manifests/') ? JSON.parse(line).ts * 1_000 : []));
    },
  };
}
