// Runs one of the suites in long-tests.json, which take too long for CI.
//
// Usage: npm run test:long -- NAME [ARGS]   ARGS are passed to the suite's last command.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

const SUITES = JSON.parse(readFileSync(new URL('long-tests.json', import.meta.url), 'utf8'));

const [name = '', ...args] = process.argv.slice(2);
if (!Object.hasOwn(SUITES, name)) {
  console.error(`Usage: npm run test:long -- NAME, where NAME is one of: ${Object.keys(SUITES).join(', ')}`);
  process.exit(2);
}
const { status } = spawnSync('sh', ['-c', `${SUITES[name].join(' && ')} "$@"`, 'sh', ...args], { stdio: 'inherit' });
process.exit(status ?? 1);
