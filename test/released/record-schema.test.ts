import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { isNewerMinor } from '../../src/base/versions.ts';
import { recordSchema } from '../../src/model/record.ts';
import { fieldsOf } from '../support/release/schema-fields.ts';

/**
 * An older skep drops the record's fields that it does not know, and only a higher minor version stops it from writing.
 * `RECORD=v0.8 npx vitest run test/released` records a version, once it is out.
 */
const DIRECTORY = new URL('record/', import.meta.url).pathname;

const fields = [...new Set(fieldsOf(z.toJSONSchema(recordSchema, { io: 'input', unrepresentable: 'any' }), ''))].sort();
if (process.env.RECORD) writeFileSync(`${DIRECTORY}${process.env.RECORD}.txt`, `${fields.join('\n')}\n`);

const { version } = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8')) as {
  version: string;
};

describe.each(readdirSync(DIRECTORY))('the record that was released as %s', (file) => {
  const released = readFileSync(DIRECTORY + file, 'utf8')
    .trimEnd()
    .split('\n');

  it('loses no field when this version reads it', () => {
    expect(released.filter((field) => !fields.includes(field))).toEqual([]);
  });

  it('gains fields only in a higher minor version', () => {
    const added = fields.filter((field) => !released.includes(field));
    const isRaised = isNewerMinor(version, file.replace(/^v|\.txt$/g, ''));
    expect(isRaised ? [] : added, 'raise the minor version in package.json').toEqual([]);
  });
});
