import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import type { Hono } from 'hono';
import type { WebEnv } from './dependencies.ts';
import { iconOf } from './icon.ts';
import { type PageCache, sendPage } from './page-cache.ts';

const assetPath = (name: string): string => fileURLToPath(new URL(`../../manifests/web/${name}`, import.meta.url));

const FILES = {
  'page.css': { type: 'text/css', path: () => assetPath('page.css') },
  'dashboard.css': { type: 'text/css', path: () => assetPath('dashboard.css') },
  'cloudformation.css': { type: 'text/css', path: () => assetPath('cloudformation.css') },
  'page.js': { type: 'text/javascript', path: () => assetPath('page.js') },
  'logs.js': { type: 'text/javascript', path: () => assetPath('logs.js') },
  'icon.svg': { type: 'image/svg+xml', path: () => assetPath('icon.svg') },
  'idiomorph.js': {
    type: 'text/javascript',
    path: () => createRequire(import.meta.url).resolve('idiomorph/dist/idiomorph.esm.js'),
  },
};

/** Static assets. They need no authentication, since they reveal only the first letter of the fleet's name. */
export function addAssets(app: Hono<WebEnv>, cache: PageCache, fleet?: string): void {
  for (const [name, { type, path }] of Object.entries(FILES)) {
    const read = async () => (fleet && name === 'icon.svg' ? iconOf(fleet) : readFile(path(), 'utf8'));
    app.get(`/web/${name}`, async (c) => sendPage(c, await cache(name, async () => '', read), type));
  }
}
