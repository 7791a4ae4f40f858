// check: `npm run check`. Runs `npm test`, the type check and the linters in parallel.
//
// Usage: node test/env/check.mjs [--lint]    --lint: leave out the tests
// Prints the duration of each check, and the output of each that failed. Exits 1 if any failed.
import { linters, runCheck, TYPE_CHECK } from './lint.mjs';

const TESTS = { name: 'tests', program: 'npm', args: ['test', '--', '--reporter=dot'] };
const BUILD = { name: 'build', program: 'node', args: [TYPE_CHECK.args[0], '-p', 'tsconfig.build.json'] };

const tests = process.argv.includes('--lint') || runCheck(TESTS);
const isBuilt = await runCheck(BUILD);
const results = await Promise.all([tests, isBuilt, ...[TYPE_CHECK, ...linters()].map(runCheck)]);
process.exitCode = results.every(Boolean) ? 0 : 1;
