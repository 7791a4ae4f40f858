import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { badInput } from '../../base/exit.ts';
import type { Files } from '../../model/installed/file-set.ts';
import { FILE_SET_PATHS } from '../../model/installed/layout.ts';
import { PUSHED_PATHS } from '../../model/installed/routes.ts';
import { parseReceivers } from '../../notify/receivers.ts';
import { encodeFile } from './cluster-files.ts';

export interface SettingFlags {
  readonly notifyFile?: string;
  readonly sopsKeyFile?: string;
  readonly registryAuthFile?: string;
  readonly gitKeyFile?: string;
}

/** Files outside of the specs directory. skep sends one only if a flag names it; the managers keep it until the next. */
const SETTINGS: readonly { flag: keyof SettingFlags; path: string; description: string }[] = [
  { flag: 'notifyFile', path: FILE_SET_PATHS.notify, description: 'the notification receivers' },
  { flag: 'sopsKeyFile', path: FILE_SET_PATHS.sopsKey, description: 'the sops key' },
  { flag: 'registryAuthFile', path: `${FILE_SET_PATHS.dockerConfig}/config.json`, description: 'the registry logins' },
  { flag: 'gitKeyFile', path: PUSHED_PATHS.gitKey, description: 'the deploy key' },
];

export interface Settings {
  readonly files: Files;
  /** E.g. `the sops key in key.txt`. */
  readonly descriptions: readonly string[];
}

export async function readSettings(flags: SettingFlags, cwd: string): Promise<Settings> {
  const files: Record<string, string> = {};
  const descriptions: string[] = [];
  for (const { flag, path, description } of SETTINGS) {
    const file = flags[flag];
    if (file === undefined) continue;
    const bytes = await readFile(resolve(cwd, file)).catch(({ code }: NodeJS.ErrnoException) => {
      throw badInput(`Cannot read ${description} in ${file} (${code}).`);
    });
    const problem = problemIn(flag, bytes.toString());
    if (problem !== null) throw badInput(`${file}: ${problem}`);
    files[path] = encodeFile(bytes);
    descriptions.push(`${description} in ${file}`);
  }
  return { files, descriptions };
}

/** Never quotes the text, which is secret. */
function problemIn(flag: keyof SettingFlags, text: string): string | null {
  switch (flag) {
    case 'notifyFile':
      return parseReceivers(text).errors.join('; ') || null;
    case 'sopsKeyFile':
      return text.includes('AGE-SECRET-KEY-') ? null : 'expected an age identity, as written by age-keygen';
    case 'gitKeyFile':
      return text.includes('PRIVATE KEY-----') ? null : 'expected a private SSH key without a passphrase';
    case 'registryAuthFile':
      try {
        const { credsStore, credHelpers } = JSON.parse(text) as Record<string, unknown>;
        return credsStore || credHelpers
          ? 'it names a credential helper of this computer, instead of containing the logins under "auths"'
          : null;
      } catch {
        return "expected JSON in the format of Docker's config.json";
      }
  }
}
