// plant-replay: lives through the stories that showed a planted mistake once, each with its mistake in it and without.
//
// Usage: node test/simulation/plant-replay.mjs [NAME…]
// Prints for each the invariants that were broken, as JSON: {"NAME": {"planted": ["S1"], "clean": []}}. Runs what is built in dist/, and
// needs Node 22.15 or later.
import { readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { findPlant, PLANTS } from './plants.mjs';

const ROOT = new URL('../../', import.meta.url).href;

/** For each module that the runs have loaded, the modules that import it. */
const importers = new Map();
/** The planted module and those that import it, directly or not. */
let affected = new Set();

function withImporters(url) {
  const found = new Set([url]);
  for (const each of found) for (const importer of importers.get(each) ?? []) found.add(importer);
  return found;
}

// All plants run in one process. An affected module is loaded again under the plant's name, as in `…/drain.js?intent-lost`.
registerHooks({
  resolve(specifier, context, nextResolve) {
    const { parentURL = ROOT } = context;
    const asked = specifier.startsWith('.') ? new URL(specifier, parentURL).href : specifier;
    const isSource = asked.startsWith(`${ROOT}src/`);
    const found = nextResolve(
      isSource ? asked.replace(`${ROOT}src/`, `${ROOT}dist/`).replace(/\.tsx?$/, '.js') : specifier,
      context,
    );
    const { search } = new URL(parentURL);
    importers.set(found.url, (importers.get(found.url) ?? new Set()).add(parentURL.split('?')[0]));
    return affected.has(found.url) ? { ...found, url: found.url + search } : found;
  },
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context);
    const { search } = new URL(url);
    const [name] = search.slice(1).split('&');
    const plant = name && findPlant(name);
    if (!plant || url !== plant.url + search) return loaded;
    return { ...loaded, source: String(loaded.source).split(plant.from).join(plant.to) };
  },
});

async function broken(name, planted) {
  const room = ['replicas/', 'copies/', 'upgrades/'].includes(PLANTS[name].room) ? PLANTS[name].room : '';
  const { checkScenario } = await import(`./search/${room}run-schedule.ts${planted}`);
  const { story } = JSON.parse(readFileSync(new URL(`./fixtures/${name}.json`, import.meta.url), 'utf8'));
  return [...new Set((await checkScenario(story)).broken.map(({ invariant }) => invariant))];
}

const names = process.argv.slice(2);
const replayed = {};
for (const name of names.length > 0 ? names : Object.keys(PLANTS)) {
  const clean = await broken(name, '');
  affected = withImporters(findPlant(name).url);
  let planted = await broken(name, `?${name}`);
  // A command that only the planted run types imports its modules lazily, so they were loaded without the plant.
  if (withImporters(findPlant(name).url).size > affected.size) {
    affected = withImporters(findPlant(name).url);
    planted = await broken(name, `?${name}&again`);
  }
  replayed[name] = { planted, clean };
}
console.log(JSON.stringify(replayed));
process.exit(0);
