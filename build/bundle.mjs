// @ts-check
// bundle: combines the modules in dist/ into dist/bundle/, which bin/skep.js runs. A command spends most of its time loading modules, and
// the bundle has far fewer. Each lazy import stays lazy, and no function is renamed beyond a suffix such as `$1`.
//
// Usage: node build/bundle.mjs      after tsc. `npm run build` runs both
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { basename, isAbsolute, join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { rolldown } from 'rolldown';
import { asciiSource } from './ascii-source.mjs';

const DIST = fileURLToPath(new URL('../dist/', import.meta.url));
const OUT = join(DIST, 'bundle');
/** The other dependencies stay in node_modules: they have native code, read their own files, or are rarely loaded. */
const BUNDLED = /^(chokidar|commander|croner|dockerode|hono|@hono\/node-server|picocolors|readdirp|yaml|zod)(\/|$)/;
/** dockerode needs these for its own SSH and TLS connections, for BuildKit's sessions and for build contexts. skep uses none of those. */
const UNUSED_BY_DOCKERODE = /^(ssh2|split-ca|@grpc\/grpc-js|@grpc\/proto-loader|protobufjs|tar-fs)$/;
/** The modules that start a thread, and the entry point of each thread. */
const THREADS = {
  'parse-worker.js': 'controller/loop/parse-worker-thread.js',
  'acme-worker.js': 'controller/sites/acme-worker-thread.js',
};

/** Every command starts with these. Each becomes one chunk, with all of its static imports that no earlier one has. */
const LAYERS = { startup: 'main', 'run-exec': 'cli/run-exec', 'run-cli': 'cli/run-cli' };

/**
 * A module finds manifests and programs relative to its own place in dist/. Only the threads are beside the chunks.
 * @type {import('rolldown').Plugin}
 */
const keepModuleUrls = {
  name: 'keep-module-urls',
  transform: {
    filter: { code: 'import.meta.url' },
    handler(code, id) {
      if (!id.startsWith(DIST) || basename(id) in THREADS) return null;
      const path = JSON.stringify(relative(OUT, id).replaceAll(sep, '/'));
      return code.replaceAll('import.meta.url', `new URL(${path}, import.meta.url).href`);
    },
  },
};

/**
 * An `import` of a built-in module evaluates all of its lazy exports: that of node:http loads undici.
 * @type {import('rolldown').Plugin}
 */
const keepBuiltinsLazy = {
  name: 'keep-builtins-lazy',
  renderChunk: (code) =>
    code.replace(
      /^import (\{[^}]*\}|[\w$]+) from ("node:[\w/]+");$/gm,
      (_, names, id) => `const ${names.replaceAll(' as ', ': ')} = globalThis.process.getBuiltinModule(${id});`,
    ),
};

const EMPTY_MODULE = '\0empty.cjs';

/**
 * Loading these packages would take three quarters of dockerode's memory. The empty module is a function, because
 * dockerode calls split-ca whenever DOCKER_CERT_PATH is set.
 * @type {import('rolldown').Plugin}
 */
const emptyUnusedPackages = {
  name: 'empty-unused-packages',
  resolveId: { filter: { id: UNUSED_BY_DOCKERODE }, handler: () => EMPTY_MODULE },
  load: { filter: { id: /empty\.cjs$/ }, handler: (id) => (id === EMPTY_MODULE ? 'module.exports = () => {};' : null) },
};

const QUIET_URL = fileURLToPath(new URL('quiet-url.cjs', import.meta.url));

/** @type {import('rolldown').Plugin} */
const quietLegacyUrls = {
  name: 'quiet-legacy-urls',
  resolveId: {
    filter: { id: /^url$/ },
    handler: (_, importer) => (importer?.includes('docker-modem') ? QUIET_URL : null),
  },
};

/**
 * A bundled package brings its own dependencies along.
 * @param {string} id
 * @param {string | undefined} importer
 */
function isExternal(id, importer) {
  if (id === 'url' && importer?.includes('docker-modem')) return false;
  if (id.startsWith('.') || id.startsWith('\0') || isAbsolute(id)) return false;
  return isBuiltin(id) || (Boolean(importer?.startsWith(DIST)) && !BUNDLED.test(id));
}

/**
 * The license of each package that these modules belong to. Throws if a package has none.
 * @param {string[]} modules
 */
function licensesOf(modules) {
  const foreign = modules.filter((id) => isAbsolute(id) && !id.startsWith(DIST));
  const packages = foreign.flatMap((id) => /^.*node_modules[\\/](?:@[^\\/]+[\\/])?[^\\/]+/.exec(id)?.[0] ?? []);
  const licenses = [...new Set(packages)].sort().map((directory) => {
    const { name, version } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));
    const file = readdirSync(directory).find((each) => /^licen[cs]e/i.test(each));
    if (!file) throw new Error(`${name} has no license file, so it cannot be bundled`);
    return `# ${name} ${version}\n\n${readFileSync(join(directory, file), 'utf8').trim()}\n`;
  });
  return licenses.join('\n');
}

/**
 * Replaces only the files that differ, because a running controller may still import a chunk.
 * @param {Map<string, string>} files
 */
function write(files) {
  mkdirSync(OUT, { recursive: true });
  for (const [name, text] of files) {
    const path = join(OUT, name);
    if (existsSync(path) && readFileSync(path, 'utf8') === text) continue;
    writeFileSync(`${path}.new`, text);
    renameSync(`${path}.new`, path);
  }
  for (const name of readdirSync(OUT)) if (!files.has(name)) rmSync(join(OUT, name));
}

const build = await rolldown({
  input: [join(DIST, 'main.js'), ...Object.values(THREADS).map((path) => join(DIST, path))],
  platform: 'node',
  tsconfig: false,
  external: isExternal,
  plugins: [emptyUnusedPackages, quietLegacyUrls, keepModuleUrls, keepBuiltinsLazy],
  checks: { ineffectiveDynamicImport: false, pluginTimings: false },
  // Its comments would name the directory of the build, and a release must be reproducible.
  experimental: { attachDebugInfo: 'none' },
});
// Without a hash in its name, a chunk replaces its entry in the compile cache, which therefore does not grow.
const { output } = await build.generate({
  chunkFileNames: '[name].js',
  comments: false,
  minifyInternalExports: false,
  codeSplitting: {
    groups: Object.entries(LAYERS).map(([name, path]) => ({ name, test: (id) => id === join(DIST, `${path}.js`) })),
  },
});
await build.close();
const chunks = output.filter((file) => file.type === 'chunk');
const files = new Map(chunks.map(({ fileName, code }) => [fileName, asciiSource(code, fileName)]));
write(files.set('LICENSES.txt', licensesOf(chunks.flatMap(({ moduleIds }) => moduleIds))));
