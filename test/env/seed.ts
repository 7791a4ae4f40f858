import { configureGlobal } from 'fast-check';

/**
 * Drawn cases are the same in every run, so a test fails for a change and never by chance. `SKEP_TEST_SEED=new` draws others, as
 * `npm run test:long -- drawn` does; a number repeats the seed that a failure names.
 */
const { SKEP_TEST_SEED = '1' } = process.env;
if (SKEP_TEST_SEED !== 'new') configureGlobal({ seed: Number(SKEP_TEST_SEED) });
