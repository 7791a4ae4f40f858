import { execFile, spawnSync } from 'node:child_process';
import { chmodSync, copyFileSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { promisify } from 'node:util';

const run = promisify(execFile);

/** `nobody` exists on every Debian system, so no account has to be created. */
const NOBODY = { uid: 65_534, gid: 65_534 };
/** What Debian gives users other than root: no sbin. */
const USER_PATH = '/usr/local/bin:/usr/bin:/bin';
/** Not part of a fresh clone after `npm ci`, or in use by other suites. */
const NOT_COPIED = ['.test-results', '.stryker-tmp', '.skep', 'release', 'clusters', 'status', 'node_modules'];

/**
 * Lets root run tests as an ordinary user. The user gets a copy of the clone, because the original may be below a directory
 * that only root can enter. Takes a few seconds, nearly all for node_modules.
 * @returns the Node `program`, the `options` for `spawn`, a directory for `output` that the user can write to, and `remove`
 */
export async function prepareOrdinaryUser(root) {
  // Not os.tmpdir(): root's TMPDIR may be private, too.
  const home = mkdtempSync('/tmp/skep-user-');
  const remove = () => rmSync(home, { recursive: true, force: true });
  process.once('exit', remove);
  const [clone, bin] = [`${home}/skep`, `${home}/bin`];
  for (const directory of [clone, bin]) mkdirSync(directory);
  const entries = readdirSync(root).filter((name) => !NOT_COPIED.includes(name));
  await run('cp', ['-a', '--', ...entries, clone], { cwd: root });
  // With `/.`, a node_modules that is a symbolic link is copied as a directory.
  await run('cp', ['-a', 'node_modules/.', `${clone}/node_modules`], { cwd: root });

  const program = `${bin}/node`;
  if (spawnSync(process.execPath, ['--version'], { ...NOBODY, cwd: '/' }).status === 0) {
    symlinkSync(process.execPath, program);
  } else {
    copyFileSync(process.execPath, program);
    chmodSync(program, 0o755);
  }
  await run('chown', ['-R', '--no-dereference', `${NOBODY.uid}:${NOBODY.gid}`, home]);

  const inherited = Object.entries(process.env).filter(([name]) => /^(CI|LANG|TZ|SKEP_TEST_(?!CACHE).*)$/.test(name));
  const env = { ...Object.fromEntries(inherited), HOME: home, USER: 'nobody', PATH: `${bin}:${USER_PATH}` };
  return { program, options: { ...NOBODY, cwd: clone, env }, output: home, remove };
}
