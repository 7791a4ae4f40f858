// prepare: builds skep when npm prepares the package: after `npm ci`, for `npm pack`, and for `npm install git+…`.
// Without the development dependencies (`npm ci --omit=dev`) there is no compiler, and nothing to do.
import { execFileSync } from 'node:child_process';
import { existsSync, lstatSync, mkdirSync, realpathSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';

const { env } = process;
const npm = (...args) =>
  execFileSync('npm', [...args, '--global=false', '--location=project', '--prefix=.'], {
    stdio: 'inherit',
    shell: process.platform === 'win32',
  });

/**
 * To prepare a git dependency, npm runs `npm install` in a temporary clone. Under `npm install --global git+…` that command
 * inherits `--global`. It then installs no dependencies in the clone, and replaces the target directory with a link to the
 * clone, which npm deletes moments later. This undoes both.
 *
 * Two entries of package.json belong to this workaround:
 * - `bundleDependencies`: npm unpacks a package that bundles anything before its dependencies. Otherwise they would already
 *   be in the target directory when it is replaced.
 * - `optionalDependencies`: in a global install, npm treats everything below such a package as required. Without cpu-features there,
 *   the install would fail wherever the optional addon of ssh2 cannot be compiled.
 */
function repairGlobalGitInstall() {
  const modules = process.platform === 'win32' ? 'node_modules' : 'lib/node_modules';
  const target = join(env.npm_config_global_prefix, modules, env.npm_package_name);
  if (lstatSync(target, { throwIfNoEntry: false })?.isSymbolicLink() && realpathSync(target) === realpathSync('.')) {
    unlinkSync(target);
    mkdirSync(target);
  }
  npm('ci', '--ignore-scripts', '--include=dev');
}

const isGitDependency = env._PACOTE_NO_PREPARE_ !== undefined;
const isGlobal = env.npm_config_global === 'true' || env.npm_config_location === 'global';
try {
  if (isGitDependency && isGlobal) repairGlobalGitInstall();
  if (existsSync('node_modules/typescript-7')) npm('run', '--silent', 'build');
} catch (error) {
  console.error(`prepare: ${error.message}`);
  process.exitCode = 1;
}
