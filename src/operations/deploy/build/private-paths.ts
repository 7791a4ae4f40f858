import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { isSopsEncrypted } from '../../../compose/sops.ts';
import { hasPrivateKey, isEnvFileName } from '../../../compose/translate/content.ts';

/** Searches a build context for the files that look private, whether or not the stack reads them. */

/** Installed packages have the keys and env files of their own tests. */
const DEPENDENCY_DIRECTORY = /^(node_modules|bower_components|vendor|\.?venv|site-packages|__pycache__|\.git)$/;
/** Secrets whose content has no marker, such as Rails' `master.key`. */
const SECRET_NAME = /\.(key|p12|pfx|jks|keystore|tfstate)$|^(\.netrc|\.git-credentials|\.envrc)$/;
/** Configuration that is private only if it has a login. */
const LOGIN_NAME = /^(\.npmrc|\.pypirc|\.yarnrc\.yml|auth\.json)$/;
/** Most files of a project. They are not opened. */
const CODE_OR_MEDIA =
  /\.([cm]?[jt]sx?|map|vue|svelte|s?css|html?|mdx?|rst|pyc?|e?rb|php|go|rs|java|class|kt|cs|exs?|[cho]|cpp|sql|po|png|jpe?g|gif|svg|webp|ico|woff2?|ttf)$/i;
/** Several times the size of an RSA key with its certificate chain. */
const MAX_KEY_FILE_BYTES = 64 * 1024;

function isPrivate(path: string, name: string): boolean {
  const hasPrivateName = isEnvFileName(name) || SECRET_NAME.test(name);
  if (CODE_OR_MEDIA.test(name)) return false;
  try {
    const { size } = statSync(path);
    if (size === 0 || size > MAX_KEY_FILE_BYTES) return size > 0 && hasPrivateName;
    const bytes = readFileSync(path);
    const hasLogin = LOGIN_NAME.test(name) && /_auth|password|token/i.test(bytes.toString());
    return (hasPrivateName || hasLogin || hasPrivateKey(bytes)) && !isSopsEncrypted(bytes);
  } catch {
    return hasPrivateName;
  }
}

/**
 * Follows no symbolic link, as a build does not.
 * @param isExcluded whether nothing at or under a path reaches the build
 */
export function privateFilesUnder(directory: string, isExcluded: (path: string) => boolean): readonly string[] {
  return entriesOf(directory).flatMap((entry) => {
    const path = join(directory, entry.name);
    if (!entry.isDirectory()) return entry.isFile() && isPrivate(path, entry.name) && !isExcluded(path) ? path : [];
    return DEPENDENCY_DIRECTORY.test(entry.name) || isExcluded(path) ? [] : privateFilesUnder(path, isExcluded);
  });
}

function entriesOf(directory: string) {
  try {
    return readdirSync(directory, { withFileTypes: true });
  } catch {
    return []; // the build cannot read it either
  }
}
