// run-tests: `npm test` checks the types and runs the unit tests. `npm run test:all` runs the linters and every suite that this machine can run.
//
// Usage: node test/env/run-tests.mjs [vitest arguments]
//        node test/env/run-tests.mjs --all       every suite. SKEP_TEST_REQUIRE_ALL=1 implies it, and makes a skipped suite a failure
//        node test/env/run-tests.mjs --measure   every suite, sequentially, to rewrite suites.json. The machine must be idle
//
// The last line of --all is `N passed, N failed`.
import { spawn } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { linters, runCheck } from './lint.mjs';
import { prepareOrdinaryUser } from './ordinary-user.mjs';
import { runQueue } from './suite-order.mjs';
import { createSuites } from './suites.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const isRequired = process.env.SKEP_TEST_REQUIRE_ALL === '1';
const isMeasured = process.argv.includes('--measure');
const TSC = 'node_modules/typescript-7/bin/tsc';

if (isRequired || isMeasured || process.argv.includes('--all')) await runAll();
else {
  const unit = ['node_modules/vitest/vitest.mjs', 'run', '--project', 'unit', ...process.argv.slice(2)];
  const isGood = (await node(TSC, '--noEmit')) && (await node(...unit));
  console.log(`${isGood ? 'Types and unit tests are good' : 'Failed'}. Everything else: npm run test:all`);
  process.exitCode = isGood ? 0 : 1;
}

async function runAll() {
  const noEngines = whyNoEngines();
  const noStores = lack(['java', 'mvn', 'python3', 'flock']);
  const noBrowser = lack(['chromium-headless-shell', 'python3', 'flock']);
  const noShellCheck = lack(['shellcheck']);
  const prepared = node('test/env/prepare.mjs', noStores ? '' : 'stand-ins', noEngines ? '' : 'images');
  const isBuilt = await node(TSC, '-p', 'tsconfig.build.json');
  // The README promises that `npm test` needs no root. The user's copy is prepared during the type check.
  const isRoot = process.platform === 'linux' && process.getuid() === 0;
  const [user, isTyped] = isBuilt
    ? await Promise.all([isRoot ? prepareOrdinaryUser(root) : null, node(TSC, '--noEmit')])
    : [];
  if (!isTyped) {
    console.log('0 passed, 1 failed');
    process.exit(1);
  }

  const suites = createSuites(root, isMeasured);
  const cores = isMeasured ? 0 : availableParallelism();
  // Runs in parallel with the other suites, at the lowest priority.
  const slow = isMeasured ? null : suites.runInBackground(suites.of('slow'));
  await suites.runAs(user, suites.of('unit'));
  user?.remove();
  const lints = await Promise.all(
    linters()
      .filter(({ program }) => !(program === 'shellcheck' && noShellCheck))
      .map(runCheck),
  );
  const isPrepared = await prepared;
  const real = readdirSync(`${root}test/real`).filter((file) => file.endsWith('.test.ts'));
  const others = [
    'process',
    'package',
    ...(noStores ? [] : ['stores']),
    ...(noBrowser ? [] : ['browser']),
    ...(noEngines ? [] : real.map((file) => `real/${file.replace('.test.ts', '')}`)),
  ];
  await runQueue(others.map(suites.of), cores, suites.run);
  await (slow ?? suites.run(suites.of('slow')));
  if (isMeasured) suites.keepMeasured();

  const skipped = [
    noEngines && `the suites on real engines (test/real), because ${noEngines}`,
    noStores && `the suites on stand-ins for AWS (test/stores), because ${noStores}`,
    noBrowser && `the suites of the web page (test/browser), because ${noBrowser}`,
    noShellCheck && `ShellCheck, because ${noShellCheck}`,
  ].filter(Boolean);
  for (const line of skipped) console.log(`Skipped: ${line}.`);
  if (skipped.length > 0 && isRequired) console.log('SKEP_TEST_REQUIRE_ALL=1 allows no skip.');
  const { passed, failed } = suites.count();
  const otherFailures = (isRequired ? skipped.length : 0) + (isPrepared ? 0 : 1) + lints.filter((isOk) => !isOk).length;
  console.log(`${passed} passed, ${failed + otherFailures} failed`);
  process.exitCode = passed > 0 && failed + otherFailures === 0 ? 0 : 1;
}

/** Runs one of the project's programs and shows its output. Returns false if it fails. */
function node(...args) {
  const child = spawn(process.execPath, args, { cwd: root, stdio: 'inherit' });
  return new Promise((resolve) => child.on('exit', (code) => resolve(code === 0)));
}

/** The missing tools, or null if there are none. */
function lack(tools) {
  const folders = `${process.env.PATH}:/usr/sbin:/sbin`.split(':');
  const missing = tools.filter((tool) => !folders.some((folder) => existsSync(`${folder}/${tool}`)));
  return missing.length > 0 ? `missing: ${missing.join(', ')} (test/env/setup installs them)` : null;
}

/** Why real engines cannot run on this machine, or null if they can. */
function whyNoEngines() {
  if (process.platform !== 'linux') return 'they need Linux';
  if (process.getuid?.() !== 0) return 'they need root';
  const tools = ['docker', 'iptables', 'ip', 'unshare', 'busybox', 'python3', 'dpkg-deb', 'apt-get'];
  return lack([...tools, 'mmdebstrap', 'gpg', 'openssl']);
}
