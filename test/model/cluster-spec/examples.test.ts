import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { clusterSpecJsonSchema } from '../../../src/model/cluster-spec/json-schema.ts';
import { parseFile } from '../../../src/model/cluster-spec/parse.ts';
import { PROVIDER_KINDS } from '../../../src/model/ids.ts';

const EXAMPLES = new URL('../../../manifests/examples/', import.meta.url);
const files = readdirSync(EXAMPLES).filter((name) => /\.ya?ml$/.test(name));

it('example specs exist', () => expect(files.length).toBeGreaterThanOrEqual(4));

it.each(files)('example %s is valid', (name) => {
  const { documents, errors } = parseFile(name, readFileSync(new URL(name, EXAMPLES)));
  expect([...errors, ...documents.flatMap((d) => d.errors)]).toEqual([]);
  expect(documents.length).toBeGreaterThan(0);
});

it.each(PROVIDER_KINDS)('there is an example for %s', (kind) => {
  const texts = files.map((name) => readFileSync(new URL(name, EXAMPLES), 'utf8'));
  expect(texts.filter((text) => new RegExp(`^  provider: ${kind}\\b`, 'm').test(text))).not.toEqual([]);
});

it('example names are unique', () => {
  const names = files.flatMap((name) =>
    parseFile(name, readFileSync(new URL(name, EXAMPLES))).documents.map((d) => d.name),
  );
  expect(new Set(names).size).toBe(names.length);
});

/** After a change of the schema: `npx vitest run --project unit test/model/cluster-spec/examples --update`. */
it("the checked-in JSON Schema matches the parser's schema", async () => {
  const text = `${JSON.stringify(clusterSpecJsonSchema(), null, 2)}\n`;
  await expect(text).toMatchFileSnapshot('../../../manifests/schema/clusterspec.v1alpha1.json');
});
