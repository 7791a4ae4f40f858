import { cp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { importServer } from '../databases/servers.ts';
import { buildOnce } from '../engine/build-once.ts';
import type { Builder } from '../engine/builder.ts';
import type { RealEngine } from '../engine/real-engine.ts';

/** A small team's application: Django with `build: .`, PostgreSQL, a migration, a worker, uploads, and nginx on port 8080. */

/** What the nodes would pull from Docker Hub. `importDjangoImages` puts them on the test engine. */
export const DJANGO_NODE_IMAGES = ['postgres:17', 'nginx:1'];

/** The response to a request for `/`. `notes` has the version of the worker that processed each upload. */
export interface DjangoPage {
  readonly version: string;
  readonly notes: Readonly<Record<string, string | null>>;
}

export async function importDjangoImages(engine: RealEngine, builder: Builder): Promise<void> {
  const tar = await buildOnce('application-image', 'django');
  // The test engine's `docker import` rejects STOPSIGNAL.
  const flagsOf = (change: string) => (change.startsWith('STOPSIGNAL') ? [] : ['--change', change]);
  const importImage = async (file: string, image: string, changes: readonly string[] = []) =>
    void (await engine.docker('import', ...changes.flatMap(flagsOf), file, image));
  await Promise.all([
    importServer({ importImage }, 'postgres-17'),
    importImage(tar, 'nginx:1', ['CMD ["/usr/sbin/nginx"]']),
    builder.docker('import', tar, 'django-base:1'),
  ]);
}

/** Copies the project to `PARENT/crm`. Its only change for the tests is `dnsrr`, which works on a kernel without IPVS. */
export async function createDjangoProject(parent: string) {
  const directory = join(parent, 'crm');
  await cp(fileURLToPath(new URL('./crm', import.meta.url)), directory, { recursive: true });
  const write = (path: string, text: string) => writeFile(join(directory, path), text);
  const services = ['db', 'migrate', 'web', 'worker', 'nginx'].map((key) => [
    key,
    { deploy: { endpoint_mode: 'dnsrr' } },
  ]);
  await write('compose.skep.yaml', JSON.stringify({ services: Object.fromEntries(services) }));
  return { directory, write, setVersion: (version: string) => write('crm/__init__.py', `VERSION = "${version}"\n`) };
}
