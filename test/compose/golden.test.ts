import { describe, expect, it } from 'vitest';
import { EARLIER_PROJECTS, translationOf } from './support/earlier-projects.ts';

describe.each(EARLIER_PROJECTS)('the project $entry.name, with an entry of skep $version', ({ entry, translation }) => {
  it('is translated as by that version, byte for byte', async () => {
    expect(await translationOf(entry)).toBe(translation);
  });
});
