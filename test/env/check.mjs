// check: `npm run check`. Runs `npm test` and the linters in parallel.
//
// Usage: node test/env/check.mjs [--lint]    --lint: run only the linters
// Prints the duration of each check, and the output of each that failed. Exits 1 if any failed.
import { linters, runCheck } from './lint.mjs';

const tests = process.argv.includes('--lint') ? [] : [{ program: 'npm', args: ['test', '--', '--reporter=dot'] }];
const results = await Promise.all([...tests, ...linters()].map(runCheck));
process.exit(results.every(Boolean) ? 0 : 1);
