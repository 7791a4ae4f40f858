// @ts-check
// The file trees of the lab's images, as tars for `docker import`, because the lab reaches no registry.
import { execFile } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { root } from '../place.mjs';

/** @type {(program: string, ...args: string[]) => Promise<string>} */
const run = async (program, ...args) => (await promisify(execFile)(program, args)).stdout.trim();

/**
 * @param {string} directory where to create the tar
 * @param {(tree: string) => Promise<unknown>} fill
 */
async function pack(directory, fill) {
  const tree = join(mkdtempSync(join(directory, 'image-')), 'tree');
  mkdirSync(join(tree, 'bin'), { recursive: true });
  await fill(tree);
  await run('tar', '-C', tree, '-cf', `${tree}.tar`, '.');
  return `${tree}.tar`;
}

/**
 * BusyBox, for the health check and for `exec`, and /bin/app.
 * @param {string} directory
 */
export const packApplication = (directory) =>
  pack(directory, async (tree) => {
    await run('tar', '-C', tree, '-xf', await run(`${root}/test/env/service-image`, '--tar'));
    const source = `${root}/bench/kamal/app.go`;
    await run(`${root}/test/env/go.sh`, 'build', '-ldflags=-s -w', '-o', join(tree, 'bin/app'), source);
  });

/**
 * /bin/registry with its libraries, and /registry.yml.
 * @param {string} directory
 */
export const packRegistry = (directory) =>
  pack(directory, async (tree) => {
    const program = await run(`${root}/test/env/registry`);
    copyFileSync(program, join(tree, 'bin/registry'));
    for (const library of (await run('ldd', program)).match(/\/\S+/g) ?? []) {
      mkdirSync(join(tree, dirname(library)), { recursive: true });
      copyFileSync(library, join(tree, library));
    }
    const settings = { version: 0.1, storage: { filesystem: { rootdirectory: '/data' } }, http: { addr: ':5000' } };
    writeFileSync(join(tree, 'registry.yml'), JSON.stringify(settings));
  });

/**
 * The given kamal-proxy, with the directories that it writes to.
 * @param {string} directory
 * @param {string} program
 */
export const packProxy = (directory, program) =>
  pack(directory, async (tree) => {
    copyFileSync(program, join(tree, 'bin/kamal-proxy'));
    for (const path of ['tmp', 'home/kamal-proxy']) mkdirSync(join(tree, path), { recursive: true });
  });
