import { readFile, realpath } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { parse } from 'yaml';
import { badInput } from '../../base/exit.ts';
import { decodeText, isText } from '../../base/text-file.ts';
import { readCompose } from '../../compose/compose-text.ts';
import type { SourceLocation } from '../../compose/project/document.ts';
import { diskEntries } from '../../compose/project/entries.ts';
import { plainValueOf } from '../../compose/project/source.ts';
import { type ReadProject, readProject } from '../../compose/read-project.ts';
import type { WrittenService } from '../../compose/written-fields.ts';
import { isReleased } from '../../model/stack-source.ts';
import type { LocatedSpec } from '../spec-files.ts';

/** A service in one compose file, before merging and interpolation. */
export interface RawComposeService {
  /** The Docker service name, e.g. `shop_web`. */
  readonly name: string;
  /** Its key under `services`. */
  readonly key: string;
  readonly written: WrittenService;
  /** The top-level sections of its file that services refer to. */
  readonly definitions: Readonly<Record<'volumes' | 'networks' | 'configs' | 'secrets', unknown>>;
  /** The directory of the stack's first compose file, against which Docker resolves relative paths. */
  readonly directory: string;
  /** Absolute, like `envPath`. */
  readonly path: string;
  readonly text: string;
  readonly envPath: string | null;
  /** The variables that come from the env file of an `include`. */
  readonly includedVariables?: readonly string[];
}

/** A missing file keeps its path. */
export const resolveLinks = (path: string): Promise<string> => realpath(path).catch(() => path);

/** The stacks of a spec that have files here, with absolute paths. Empty if the spec has errors. */
export const stackFilesOf = ({ file, document }: LocatedSpec, specs: string) =>
  (document.spec?.spec.stacks ?? [])
    .filter((stack) => !isReleased(stack))
    .map((stack) => {
      const { name, format, compose, env } = stack;
      const directory = dirname(file.path);
      const loaded = format === 'Compose' ? readProject(stack, directory, diskEntries(specs)) : null;
      const paths = loaded
        ? [...loaded.files].flatMap(([path, { role }]) => (role === 'compose' ? path : []))
        : compose.map((path) => resolve(directory, path));
      return { name, paths, envPath: env === null ? null : resolve(directory, env), loaded };
    });

/** What a service inherits with `extends` counts as written in the service itself, so that an edit leaves the base alone. */
function servicesOfProject(
  stack: string,
  { project, files, errors }: ReadProject,
  envPath: string | null,
): readonly RawComposeService[] {
  if (project.services.size === 0) throw badInput([...errors].join('\n'));
  const writtenOf = ({ node }: SourceLocation) => (plainValueOf(node) ?? {}) as WrittenService;
  const sectionOf = (items: ReadonlyMap<string, { readonly origins: readonly SourceLocation[] }>) =>
    Object.fromEntries([...items].map(([key, { origins }]) => [key, origins.map(writtenOf)]));
  const { volumes, networks, configs, secrets, directory } = project;
  const definitions = {
    volumes: sectionOf(volumes),
    networks: sectionOf(networks),
    configs: sectionOf(configs),
    secrets: sectionOf(secrets),
  };
  return [...project.services].flatMap(([key, { origins, values }]) =>
    origins.map((origin, i) => {
      const { path } = origins.slice(i).find(({ isBase }) => !isBase) ?? origin;
      const text = decodeText(files.get(path)?.bytes ?? Buffer.alloc(0));
      const includedVariables = Object.keys(values).filter(
        (name) => !Object.hasOwn(project.values, name) && !['COMPOSE_PROJECT_NAME', 'PWD'].includes(name),
      );
      const file = { definitions, directory, path, text, envPath, includedVariables };
      return { name: `${stack}_${key}`, key, written: writtenOf(origin), ...file };
    }),
  );
}

/**
 * Reads the services of a spec's stacks without the docker client. A service has one entry for each file that mentions
 * it, in the order in which Docker merges the files.
 */
export async function readComposeServices(place: LocatedSpec, specs: string): Promise<readonly RawComposeService[]> {
  const services: RawComposeService[] = [];
  for (const { name: stack, paths, envPath, loaded } of stackFilesOf(place, specs)) {
    if (loaded) services.push(...servicesOfProject(stack, loaded, envPath));
    for (const path of loaded ? [] : paths) {
      const bytes = await readFile(path).catch((error: Error) => {
        throw badInput(`cannot read a compose file of stack ${stack}: ${error.message}`);
      });
      if (!isText(bytes)) throw badInput(`${path} is not UTF-8 text: save it as UTF-8`);
      const text = decodeText(bytes);
      const compose = readCompose(text, path);
      const all = Object.entries(compose.services());
      if (all.length === 0 && compose.errors.length > 0) throw badInput(compose.errors.join('\n'));
      const { volumes, networks, configs, secrets } =
        parse(text, { merge: true, logLevel: 'silent', maxAliasCount: -1 }) ?? {};
      const file = {
        definitions: { volumes, networks, configs, secrets },
        directory: dirname(paths[0] ?? path),
        path,
        text,
        envPath,
      };
      services.push(...all.map(([key, written]) => ({ name: `${stack}_${key}`, key, written, ...file })));
    }
  }
  return services;
}
