import { userOf } from '../model/data/data-users.ts';
import { versionedMountsOf } from '../model/restart-risks.ts';
import type { ServiceSettings } from '../model/stack.ts';
import { digestOf } from '../model/swarm/spec-fields.ts';
import { namesDatabase } from './database-settings.ts';
import { serviceFactsOf } from './service-data.ts';
import type { StackFile } from './stack-file.ts';
import { isEnvFileName } from './translate/content.ts';

/** The settings in which two versions of a service may differ. Their digests derive from secrets: never store them. Pure. */

/** The image is shown separately, and Docker receives none of the others. */
const isCompared = (field: string): boolean => !/^(image|build|env_file|depends_on|x-.*)$/.test(field);

/** Compose projects often have their secrets in variables. */
const SECRET_SETTING =
  /^secret |^variable (.*_)?(\w*SECRET|\w*PASSW(OR)?D|PASS(PHRASE)?|PWD|TOKEN|(API)?KEYS?|CREDENTIALS?|DSN|(DATABASE|WEBHOOK)_URL)(_|$)/i;
/** A login in a URL, or a password in a connection string, a query or an option. */
const SECRET_VALUE = /:\/\/[^\s"/]*@|(pass(wd|word)?|pwd|secret|token|api[-_]?key)(=|\s|",")/i;

const isSecret = (setting: string, value: unknown): boolean =>
  SECRET_SETTING.test(setting) ||
  (setting.startsWith('file ') ? isEnvFileName(setting.slice(5)) : SECRET_VALUE.test(JSON.stringify(value ?? null)));

/** Whether a variable has a password, a key or the like, judging by its name and its value. */
export const isCredential = (name: string, value: string | undefined): boolean =>
  Boolean(value) && isSecret(`variable ${name}`, value);

export function settingsOf(stack: string, key: string, file: StackFile): ServiceSettings {
  const { environment, deploy, configs, secrets, ...others } = file.services[key] ?? {};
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
  const hasVersionedData = versionedMountsOf(userOf(serviceFactsOf(stack, key, file))).length > 0;
  return Object.fromEntries(
    settings.map(([name, value]) => [
      name,
      {
        digest: digestOf(value ?? null),
        // .NET and Java write names such as `Stripe__SecretKey`.
        isSecret: isSecret(name, value) || SECRET_SETTING.test(name.replace(/([a-z])([A-Z])/g, '$1_$2')),
        ...(namesDatabase(name, value) && { namesDatabase: true }),
        ...(name === 'volumes' && hasVersionedData && { hasVersionedData }),
      },
    ]),
  );
}
