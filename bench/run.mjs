// Runs one benchmark. bench/README.md describes each one and its arguments.
//
// Usage: npm run bench -- NAME [ARGS]
// It runs on the Node.js of a release. BENCH_NODE=own selects the one that runs this script.
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { shippedNode } from '../test/env/shipped-node.mjs';

const NAMES = [
  'cloudformation',
  'commands',
  'create',
  'database-upgrade',
  'deploy',
  'deploy-build',
  'exec',
  'failover',
  'first-server',
  'fleet',
  'heal',
  'hosts',
  'idle',
  'idle-stacks',
  'kamal',
  'large-image',
  'move',
  'plan',
  'projects',
  'queue',
  'rebuild',
  'releases',
  'round-trips',
  'route',
  'route-changes',
  'stack-pages',
  'stacks',
  'standby',
  'upgrade',
  'web',
  'web-services',
];
/** The benchmarks that vitest runs, with their project and file. */
const VITEST_FILES = {
  'outage-table': ['bench', 'bench/outage-table.test.ts'],
  'proxy-gap': ['long', 'test/long/routes-one-node.test.ts'],
  'vm-runbook': ['bench', 'bench/vm-runbook.test.ts'],
};
/** The memory benchmark collects garbage before each reading. */
const NODE_FLAGS = { fleet: ['--expose-gc'] };

const [name, ...args] = process.argv.slice(2);
const names = [...NAMES, ...Object.keys(VITEST_FILES)].sort();
if (!names.includes(name)) {
  console.error(`Usage: npm run bench -- NAME [ARGS], where NAME is one of: ${names.join(', ')}`);
  process.exit(2);
}
const path = (relative) => fileURLToPath(new URL(relative, import.meta.url));
const command = VITEST_FILES[name]
  ? [path('../node_modules/vitest/vitest.mjs'), 'run', '--project', ...VITEST_FILES[name]]
  : [...(NODE_FLAGS[name] ?? []), path(`${name}.mjs`)];
const { program, env } = process.env.BENCH_NODE === 'own' ? { program: process.execPath } : shippedNode();
process.exit(
  spawnSync(program, [...command, ...args], { stdio: 'inherit', env: { ...process.env, ...env } }).status ?? 1,
);
