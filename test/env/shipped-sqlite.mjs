// shipped-sqlite: loaded before a program, it puts the better-sqlite3 in SKEP_TEST_SQLITE in the place of the project's, which is compiled
// for another Node. See shipped-node.mjs.
import { createRequire, registerHooks } from 'node:module';
import { pathToFileURL } from 'node:url';

const url = pathToFileURL(createRequire(import.meta.url).resolve(process.env.SKEP_TEST_SQLITE)).href;
const own = new URL('../../node_modules/better-sqlite3/lib/index.js', import.meta.url).href;

registerHooks({
  resolve(specifier, context, nextResolve) {
    const found = nextResolve(specifier, context);
    return found.url === own ? { url, shortCircuit: true } : found;
  },
});
