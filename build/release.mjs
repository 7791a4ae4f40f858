// release: makes what people install skep from, out of the newest commit:
//
//   skep-VERSION-linux-x64.tgz, …-linux-arm64.tgz, …-darwin-arm64.tgz   skep with its own Node
//   install.sh                                                          puts one of them on a machine
//   SHA256SUMS                                                          of these files
//   image/                                                              the folder of the container image: docker build image
//
// Usage: npm run release [-- DIR [TARGET…]]    DIR: where they go, default ./release; TARGET: only these archives, such as linux-x64
// The same commit gives the same bytes. Needs Linux, git, GNU tar and gzip, and the packages of `npm ci`. Node and SQLite come from npm's
// registry, as build/release/package-lock.json names them. It is Node 24: later ones need libatomic, which most servers lack.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { packArchive } from './pack-archive.mjs';
import { installParts, NODES } from './release-parts.mjs';

const root = fileURLToPath(new URL('..', import.meta.url));

const [where = 'release', ...asked] = process.argv.slice(2);
const targets = asked.length > 0 ? asked : Object.keys(NODES);
const unknown = targets.find((target) => !(target in NODES));
if (unknown) {
  console.error(`release: there is no archive for ${unknown}, only for ${Object.keys(NODES).join(', ')}`);
  process.exit(2);
}
if (process.platform !== 'linux') {
  console.error('release: it is made on Linux. Here `npm link` puts the skep of this clone on your PATH');
  process.exit(2);
}
const out = resolve(where);
/** The names that this script writes. The output directory is emptied first, so it may contain nothing else. */
const OUTPUT = /^(skep-\d.*\.tgz|install\.sh|SHA256SUMS|image)$/;
const foreign = existsSync(out) ? readdirSync(out).filter((name) => !OUTPUT.test(name)) : [];
if (foreign.length > 0) {
  console.error(
    `release: ${out} contains ${foreign[0]}, which is not part of a release. Specify a new or empty directory`,
  );
  process.exit(2);
}
const work = mkdtempSync(join(tmpdir(), 'skep-release-'));
const run = (program, args, cwd) => execFileSync(program, args, { cwd, stdio: ['ignore', 'ignore', 'inherit'] });

/** The newest commit, built: neither changes that are not in it nor what earlier builds left. */
function builtTree() {
  const tree = join(work, 'tree');
  mkdirSync(tree);
  run('git', ['archive', '--output', join(work, 'tree.tar'), 'HEAD'], root);
  run('tar', ['-xf', join(work, 'tree.tar'), '-C', tree]);
  symlinkSync(join(root, 'node_modules'), join(tree, 'node_modules'));
  run(process.execPath, [join(root, 'node_modules/typescript-7/bin/tsc'), '-p', 'tsconfig.build.json'], tree);
  run(process.execPath, ['build/bundle.mjs'], tree);
  return tree;
}

try {
  rmSync(out, { recursive: true, force: true });
  mkdirSync(join(out, 'image'), { recursive: true });
  const tree = builtTree();
  const files = targets.map((target) => {
    const parts = installParts(target, tree, join(work, target));
    return packArchive({ tree, modules: root, kind: 'controller', target, out, ...parts }).archive;
  });
  for (const file of files.filter((each) => each.includes('-linux-')))
    linkSync(file, join(out, 'image', basename(file)));
  cpSync(join(tree, 'manifests/docker'), join(out, 'image'), { recursive: true });
  cpSync(join(tree, 'manifests/install.sh'), join(out, 'install.sh'));
  const sums = [...files, join(out, 'install.sh')].map((file) => {
    const sum = createHash('sha256').update(readFileSync(file)).digest('hex');
    return `${sum}  ${basename(file)}\n`;
  });
  writeFileSync(join(out, 'SHA256SUMS'), sums.join(''));
  process.stdout.write(`${out}\n${sums.join('')}`);
} finally {
  rmSync(work, { recursive: true, force: true });
}
