import { statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import type { RunProgram } from '../../../base/run-program.ts';
import { filterEnv } from '../../../docker/client-env.ts';
import { HUB_HOST, imageOf } from './images.ts';

/** Reads the Docker CLI's registry credentials: `config.json`, its credential helpers, and DOCKER_AUTH_CONFIG. */

/** As in `auths` of `config.json`. */
export interface Login {
  /** `name:password` in base64. */
  readonly auth?: string;
  readonly identitytoken?: string;
}

/** Registry key in `config.json` → credentials. */
export type Logins = Readonly<Record<string, Login>>;

/** Finds the credentials for the registries of these images. Throws an error with a user-facing message. */
export type FindLogins = (images: readonly string[], signal: AbortSignal) => Promise<Logins>;

interface ClientConfig {
  readonly auths?: Logins;
  readonly credsStore?: string;
  readonly credHelpers?: Readonly<Record<string, string>>;
}

type Env = Readonly<Record<string, string | undefined>>;

/** Docker Hub's name in `config.json`. */
const HUB = 'https://index.docker.io/v1/';
const HELPER_TIMEOUT_MS = 30_000;

/** The key of the image's registry in `config.json`. */
export function registryOf(image: string): string {
  const { host } = imageOf(image);
  return host === HUB_HOST ? HUB : host;
}

/** Returns null if there are no credentials. Also matches the URL keys that old clients wrote. */
export function loginFor(image: string, logins: Logins): Login | null {
  const registry = registryOf(image);
  const old = Object.entries(logins).find(([key]) => key.replace(/^https?:\/\//, '').split('/')[0] === registry)?.[1];
  return logins[registry] ?? old ?? null;
}

const configOf = (env: Env): string => join(env.DOCKER_CONFIG || join(env.HOME || homedir(), '.docker'), 'config.json');

/** A fingerprint that changes when `docker login` or `docker logout` rewrites `config.json`. */
export function loginsFingerprint(env: Env): string {
  const seen = statSync(configOf(env), { throwIfNoEntry: false });
  return seen ? `${seen.ino}:${seen.size}:${seen.mtimeMs}` : '';
}

/** Only the credential helpers receive `env`, where they find their own keys. */
export function createLogins(run: RunProgram, env: Env): FindLogins {
  async function ask(helper: string, registry: string, signal: AbortSignal): Promise<Login | null> {
    const program = `docker-credential-${helper}`;
    const options = { env: filterEnv(env, () => true), input: registry, limitMs: HELPER_TIMEOUT_MS };
    const ran = await run(program, ['get'], options, signal).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
      throw new Error(`the Docker credentials for ${registry} are stored by ${program}, which is not in skep's PATH`);
    });
    const answer = ran.stdout.toString();
    if (ran.code !== 0) {
      if (/credentials not found/.test(answer)) return null;
      throw new Error(`${program} has no credentials for ${registry}: ${ran.said || answer.trim() || 'timed out'}`);
    }
    const { Username = '', Secret = '' } = JSON.parse(answer) as {
      readonly Username?: string;
      readonly Secret?: string;
    };
    if (Username === '<token>') return { identitytoken: Secret };
    return { auth: Buffer.from(`${Username}:${Secret}`).toString('base64') };
  }

  return async (images, signal) => {
    const path = configOf(env);
    const text = await readFile(path, 'utf8').catch(() => '{}');
    const { auths = {}, credsStore, credHelpers = {} } = parsed(text, path);
    const logins: Record<string, Login> = { ...auths };
    for (const registry of new Set(images.map(registryOf))) {
      const helper = credHelpers[registry] ?? credsStore;
      const login = helper ? await ask(helper, registry, signal) : null;
      if (login) logins[registry] = login;
    }
    return { ...logins, ...parsed(env.DOCKER_AUTH_CONFIG || '{}', 'DOCKER_AUTH_CONFIG').auths };
  };
}

function parsed(text: string, where: string): ClientConfig {
  try {
    return JSON.parse(text) as ClientConfig;
  } catch {
    throw new Error(`${where} is not valid JSON`);
  }
}
