import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { formatUtcTime } from '../../src/model/iso-time.ts';

const source = fileURLToPath(new URL('../../src', import.meta.url));

it('a time in a message has second precision and a time zone', () => {
  expect(formatUtcTime(Date.UTC(2026, 10, 21, 14, 2, 11, 543))).toBe('2026-11-21 14:02:11 UTC');
});

it('no message uses the machine-readable time format', () => {
  const files = readdirSync(source, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.ts'));
  const wrong = files.filter((name) =>
    /`[^`]*\$\{isoTime\((?!ms\)\.slice)/.test(readFileSync(join(source, name), 'utf8')),
  );
  expect(wrong).toEqual([]);
});
