import { expect, it } from 'vitest';
import { parseFile } from '../../src/model/cluster-spec/parse.ts';
import { generateHostScenario } from './search/hosts/generate-schedule.ts';

it('a schedule that starts from the spec of skep init has only valid specs, without automatic replacement', () => {
  for (let seed = 1; seed <= 30; seed++) {
    const { files, events } = generateHostScenario(seed, true);
    const edits = events.flatMap(({ what }) => (what.kind === 'edit' ? what.text : []));
    for (const text of [...Object.values(files), ...edits]) {
      const [document] = parseFile('alpha.yaml', text).documents;
      expect([seed, document?.errors, document?.spec?.spec.health.replace]).toEqual([seed, [], false]);
    }
  }
});
