import type { RenderedStack } from '../../compose/render.ts';
import type { ComposeService, StackFile } from '../../compose/stack-file.ts';
import { isEnvFileName } from '../../compose/translate/content.ts';
import type { ServiceVersions } from '../../model/stack.ts';
import { digestOf } from '../../model/swarm/spec-fields.ts';
import type { ReleaseResult } from './rollback-source.ts';

/**
 * The settings of each version of a stack's services, by which the planner names what a rollback changes. They derive
 * from secret values, so they exist only in memory. A new controller reads them from the saved releases.
 */

/** Besides the releases: a service may still have the version of files that failed, and have changed since. */
const MAX_OTHER_DEPLOYMENTS = 5;

/** @param onLoaded called once releases have been read. That happens in the background, so that it delays no healing. */
export function createServiceVersions(onLoaded: () => void) {
  /** By the hash of the deployment, oldest first. */
  const known = new Map<string, ServiceVersions>();
  let isLoading = false;

  async function loadAll(stack: string, hashes: readonly string[], load: (hash: string) => Promise<ReleaseResult>) {
    isLoading = true;
    for (const hash of hashes) {
      const result = await load(hash);
      if ('rendered' in result || result.isGone)
        known.set(hash, 'rendered' in result ? versionsIn(stack, result.rendered) : {});
      else break;
    }
    isLoading = false;
    if (hashes.some((hash) => known.has(hash))) onLoaded();
  }

  /** @param load reads a saved release, and never rejects. Null if the swarm is out of reach. */
  return function observe(
    stack: string,
    files: RenderedStack,
    releases: readonly string[],
    load: ((hash: string) => Promise<ReleaseResult>) | null,
  ): ServiceVersions {
    if (!known.has(files.desired.hash)) known.set(files.desired.hash, versionsIn(stack, files));
    const others = [...known.keys()].filter((hash) => !releases.includes(hash));
    for (const hash of others.slice(0, -MAX_OTHER_DEPLOYMENTS)) known.delete(hash);
    const missing = releases.filter((hash) => !known.has(hash));
    if (load && missing.length > 0 && !isLoading) void loadAll(stack, missing, load);
    return Object.assign({}, ...known.values());
  };
}

const versionsIn = (stack: string, { file, desired }: RenderedStack): ServiceVersions =>
  Object.fromEntries(
    desired.services.map(({ name, hash }) => [
      hash,
      settingsOf(stack, file.services[name.slice(stack.length + 1)] ?? {}, file),
    ]),
  );

/** The image is shown separately, and Docker receives none of the others. */
const isCompared = (field: string): boolean => !/^(image|build|env_file|depends_on|x-.*)$/.test(field);

/** Compose projects often have their secrets in variables. */
const SECRET_SETTING =
  /^secret |^variable (.*_)?(\w*SECRET|\w*PASSW(OR)?D|PASS|TOKEN|(API)?KEY|CREDENTIALS?|DSN|DATABASE_URL)(_|$)/i;
/** A login in a URL, or a password in a connection string, a query or an option. */
const SECRET_VALUE = /:\/\/[^\s"/]*@|(pass(wd|word)?|pwd|secret|token|api[-_]?key)(=|\s|",")/i;

const isSecret = (setting: string, value: unknown): boolean =>
  SECRET_SETTING.test(setting) ||
  (setting.startsWith('file ') ? isEnvFileName(setting.slice(5)) : SECRET_VALUE.test(JSON.stringify(value ?? null)));

function settingsOf(
  stack: string,
  { environment, deploy, configs, secrets, ...others }: ComposeService,
  file: StackFile,
) {
  const mounted = (kind: 'configs' | 'secrets', noun: string, references: unknown = []) =>
    (references as readonly { readonly source: string; readonly target?: string }[]).map((reference) => {
      const { source, target } = reference;
      // The name of a config or secret includes the digest of its content.
      const { name, external } = file[kind]?.[source] ?? {};
      return [`${noun} ${target ?? source}`, [reference, name ?? (external ? source : `${stack}_${source}`)]] as const;
    });
  const settings = [
    ...Object.entries(environment ?? {}).map(([name, value]) => [`variable ${name}`, value] as const),
    ...mounted('secrets', 'secret', secrets),
    ...mounted('configs', 'file', configs),
    ...Object.entries(others).filter(([field]) => isCompared(field)),
    ...Object.entries(deploy ?? {}).map(([field, value]) => [`deploy.${field}`, value] as const),
  ];
  return Object.fromEntries(
    settings.map(([name, value]) => [name, { digest: digestOf(value ?? null), isSecret: isSecret(name, value) }]),
  );
}
