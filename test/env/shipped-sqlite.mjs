// shipped-sqlite: loaded before a program, it puts the better-sqlite3 in SKEP_TEST_SQLITE in the place of the project's, which is compiled
// for another Node. See shipped-node.mjs.
import { createRequire, registerHooks } from 'node:module';
import { fileURLToPath, pathToFileURL } from 'node:url';

const url = pathToFileURL(createRequire(import.meta.url).resolve(process.env.SKEP_TEST_SQLITE)).href;
/** A benchmark may also run the checkout in BENCH_SKEP. */
const checkouts = [fileURLToPath(new URL('../..', import.meta.url)), process.env.BENCH_SKEP ?? []].flat();
const replaced = checkouts.map((root) => pathToFileURL(`${root}/node_modules/better-sqlite3/lib/index.js`).href);

registerHooks({
  resolve(specifier, context, nextResolve) {
    const found = nextResolve(specifier, context);
    return replaced.includes(found.url) ? { url, shortCircuit: true } : found;
  },
});
