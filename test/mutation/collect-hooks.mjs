// collect-hooks: module hooks that give tests another vitest, and src/ memories that can be emptied.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { stripTypes } from '../support/ts-loader.mjs';

const COLLECTED = new URL('./collected.mjs', import.meta.url).href;

export function resolve(specifier, context, nextResolve) {
  if (specifier === 'vitest' && context.parentURL?.endsWith('.ts')) return { url: COLLECTED, shortCircuit: true };
  return nextResolve(specifier, context);
}

/** What was made of a file is kept beside it, in Stryker's copy of the project: a mutant that never ends costs a new process. */
export async function load(url, context, nextLoad) {
  if (!url.endsWith('.ts')) return nextLoad(url, context);
  const made = new URL(`${url}.made`);
  if (!existsSync(made)) {
    const source = await stripTypes(url);
    writeFileSync(made, url.includes('/src/') ? `const WeakMap = globalThis.Forgetful;${source}` : source);
  }
  return { format: 'module', shortCircuit: true, source: readFileSync(made, 'utf8') };
}
