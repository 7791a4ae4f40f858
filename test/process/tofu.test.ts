import { describe } from 'vitest';
import { tellOfSoldOut, tellOfTofu } from '../programs/tofu/story.ts';
import { layModule } from '../support/cloud/tofu-module.ts';

// The tapes are what OpenTofu and its Docker provider answered: the head of programs/tofu/tape.mjs says how they are recorded.
describe('the tofu plugin', () => {
  tellOfTofu((tape) => layModule(tape));
  tellOfSoldOut((tape, module) => layModule(tape, undefined, module));
});
