import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';

/** What an archive holds, by the folder that it unpacks to. */
export const KINDS = {
  // Only a controller keeps anything in SQLite, and serves a page.
  agent: {
    top: 'skep-agent',
    files: [],
    leftOut: ['better-sqlite3', 'hono', '@hono/node-server', 'idiomorph', 'prom-client'],
  },
  controller: { top: 'skep', files: ['manifests', 'docs', 'programs'], leftOut: [] },
};

/** Of no use where nothing is compiled or debugged: of better-sqlite3 the sources, and what compiling them left. Links of npm name this folder. */
const NEEDLESS =
  /\.(map|d\.[cm]?ts|tsbuildinfo)$|\/@types\/|\/\.bin$|\/better-sqlite3\/(deps|src|build\/(?!Release$|Release\/better_sqlite3\.node$))/;

const LAUNCHER = `#!/bin/sh
# skep with its own Node: needs nothing of the host but this shell and the C library.
case $0 in */*) here=\${0%/*} ;; *) here=. ;; esac
[ ! -h "$0" ] || here=$(dirname "$(readlink -f "$0")")
# Without --, Node.js would take --env-file for itself, wherever it is.
exec "$here/node" -- "$here/bin/skep.js" "$@"
`;

/** The files and directories that an archive of this kind takes from the sources. */
export const sourcesOf = (kind) => ['bin/skep.js', 'dist', 'package.json', 'LICENSE', ...KINDS[kind].files];

/**
 * Copies the built program and a Node.js into `into`, in the layout of an archive.
 * @param tree the sources, with `dist`
 * @param modules the folder that has `node_modules`
 * @param instead folders of packages that take the place of those in `modules`
 * @param node its `program` and `licence`
 * @param target such as `linux-x64`
 * @returns the folders of its packages
 */
export function stageArchive({ tree, modules, instead = {}, kind, node, target, into }) {
  const { top, leftOut } = KINDS[kind];
  const { dependencies } = JSON.parse(readFileSync(join(tree, 'package.json'), 'utf8'));
  const isNeeded = (path) => !NEEDLESS.test(path) && !isForOther(path, target);
  const copy = (from, to) => cpSync(from, join(into, top, to), { recursive: true, filter: isNeeded });
  mkdirSync(join(into, top, 'bin'), { recursive: true });
  for (const name of sourcesOf(kind)) copy(join(tree, name), name);
  const names = Object.keys(dependencies).filter((name) => !leftOut.includes(name) && !(name in instead));
  const folders = [...closure(names, modules, new Set())];
  for (const folder of folders) {
    // A package manager may have hoisted the package above `modules`.
    const to = relative(modules, folder).replace(/^(\.\.\/)+(node_modules\/)?/, 'node_modules/');
    // What lies within another package is copied with it.
    if (!to.includes('/node_modules/')) copy(folder, to);
  }
  for (const [name, folder] of Object.entries(instead)) copy(folder, join('node_modules', name));
  copy(node.program, 'node');
  copy(node.licence, 'LICENSE.node');
  writeFileSync(join(into, top, 'skep'), LAUNCHER, { mode: 0o755 });
  return [...folders, ...Object.values(instead)];
}

/**
 * Packs what `stageArchive` stages into the directory `out`. The same inputs give the same bytes. Needs GNU tar and gzip.
 * @returns the archive's path, and the folders of its packages
 */
export function packArchive({ out, ...options }) {
  const { top } = KINDS[options.kind];
  const { version } = JSON.parse(readFileSync(join(options.tree, 'package.json'), 'utf8'));
  const work = mkdtempSync(join(tmpdir(), 'skep-archive-'));
  try {
    const folders = stageArchive({ ...options, into: work });
    mkdirSync(out, { recursive: true });
    const archive = join(out, `${top}-${version}-${options.target}.tgz`);
    const same = ['--sort=name', '--mtime=@0', '--owner=0', '--group=0', '--numeric-owner', '--mode=u+rwX,go=rX'];
    const args = [...same, '--use-compress-program=gzip -n', '-cf', archive, '-C', work, top];
    if (spawnSync('tar', args, { stdio: ['ignore', 'inherit', 'inherit'] }).status !== 0) throw new Error('tar failed');
    return { archive, folders };
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

/** better-sqlite3 13 carries a binary for each processor. */
function isForOther(path, target) {
  const [, made] = /\/better-sqlite3\/prebuilds\/(.+)\.node$/.exec(path) ?? [];
  return made !== undefined && made !== target;
}

/** Folders of all that these packages need, they themselves among them. What is optional stays out. */
function closure(names, from, found) {
  for (const name of names) {
    const folder = folderOf(name, from);
    if (found.has(folder)) continue;
    found.add(folder);
    const manifest = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
    const optional = Object.keys(manifest.optionalDependencies ?? {});
    const needed = Object.keys(manifest.dependencies ?? {}).filter((each) => !optional.includes(each));
    closure(needed, folder, found);
  }
  return found;
}

/** Where a package is found from `from`, as Node looks for it. */
function folderOf(name, from) {
  for (let at = from; ; at = dirname(at)) {
    const folder = join(at, 'node_modules', name);
    if (existsSync(join(folder, 'package.json'))) return folder;
    if (at === dirname(at)) throw new Error(`${name}, which ${from} needs, is not installed: run npm ci`);
  }
}
