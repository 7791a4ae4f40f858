import { statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import type { RunProgram } from '../../../base/run-program.ts';
import { filterEnv } from '../../../docker/client-env.ts';
import { HUB_HOST, parseImageName } from '../../../model/image-reference.ts';

/** Reads the Docker CLI's registry credentials: `config.json`, its credential helpers, and DOCKER_AUTH_CONFIG. */

/** As in `auths` of `config.json`. */
export interface RegistryLogin {
  /** `name:password` in base64. */
  readonly auth?: string;
  readonly identitytoken?: string;
}

/** Registry key in `config.json` → credentials. */
export type RegistryLogins = Readonly<Record<string, RegistryLogin>>;

/** Finds the credentials for the registries of these images. Throws an error with a user-facing message. */
export type FindLogins = (images: readonly string[], signal: AbortSignal) => Promise<RegistryLogins>;

interface ClientConfig {
  readonly auths?: RegistryLogins;
  readonly credsStore?: string;
  readonly credHelpers?: Readonly<Record<string, string>>;
}

type Env = Readonly<Record<string, string | undefined>>;

/** Docker Hub's name in `config.json`. */
const HUB_AUTH_KEY = 'https://index.docker.io/v1/';
const HELPER_TIMEOUT_MS = 30_000;

/** The key of the image's registry in `config.json`. */
export function registryOf(image: string): string {
  const { host } = parseImageName(image);
  return host === HUB_HOST ? HUB_AUTH_KEY : host;
}

/** Returns null if there are no credentials. Also matches the URL keys that old clients wrote. */
export function loginFor(image: string, logins: RegistryLogins): RegistryLogin | null {
  const registry = registryOf(image);
  const legacyLogin = Object.entries(logins).find(
    ([key]) => key.replace(/^https?:\/\//, '').split('/')[0] === registry,
  )?.[1];
  return logins[registry] ?? legacyLogin ?? null;
}

/** The options of an engine call that pulls the image. */
export function authFor(image: string, logins: RegistryLogins): { readonly registryAuth?: object } {
  const { auth = '', identitytoken } = loginFor(image, logins) ?? {};
  if (auth === '' && identitytoken === undefined) return {};
  const [username, ...password] = Buffer.from(auth, 'base64').toString().split(':');
  return { registryAuth: { username, password: password.join(':'), identitytoken, serveraddress: registryOf(image) } };
}

const configPathOf = (env: Env): string =>
  join(env.DOCKER_CONFIG || join(env.HOME || homedir(), '.docker'), 'config.json');

/** A fingerprint that changes when `docker login` or `docker logout` rewrites `config.json`. */
export function loginsFingerprint(env: Env): string {
  const stats = statSync(configPathOf(env), { throwIfNoEntry: false });
  return stats ? `${stats.ino}:${stats.size}:${stats.mtimeMs}` : '';
}

/** Only the credential helpers receive `env`, where they find their own keys. */
export function createLogins(run: RunProgram, env: Env): FindLogins {
  async function queryHelper(helper: string, registry: string, signal: AbortSignal): Promise<RegistryLogin | null> {
    const program = `docker-credential-${helper}`;
    const options = { env: filterEnv(env, () => true), input: registry, limitMs: HELPER_TIMEOUT_MS };
    const result = await run(program, ['get'], options, signal).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
      throw new Error(`the Docker credentials for ${registry} are stored by ${program}, which is not in skep's PATH`);
    });
    const output = result.stdout.toString();
    if (result.code !== 0) {
      if (/credentials not found/.test(output)) return null;
      throw new Error(
        `${program} has no credentials for ${registry}: ${result.stderrSummary || output.trim() || 'timed out'}`,
      );
    }
    const { Username = '', Secret = '' } = JSON.parse(output) as {
      readonly Username?: string;
      readonly Secret?: string;
    };
    if (Username === '<token>') return { identitytoken: Secret };
    return { auth: Buffer.from(`${Username}:${Secret}`).toString('base64') };
  }

  return async (images, signal) => {
    const path = configPathOf(env);
    const text = await readFile(path, 'utf8').catch(() => '{}');
    const { auths = {}, credsStore, credHelpers = {} } = parseClientConfig(text, path);
    const logins: Record<string, RegistryLogin> = { ...auths };
    for (const registry of new Set(images.map(registryOf))) {
      const helper = credHelpers[registry] ?? credsStore;
      const login = helper ? await queryHelper(helper, registry, signal) : null;
      if (login) logins[registry] = login;
    }
    return { ...logins, ...parseClientConfig(env.DOCKER_AUTH_CONFIG || '{}', 'DOCKER_AUTH_CONFIG').auths };
  };
}

function parseClientConfig(text: string, source: string): ClientConfig {
  try {
    return JSON.parse(text) as ClientConfig;
  } catch {
    throw new Error(`${source} is not valid JSON`);
  }
}
