import { readFile, realpath } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { parse } from 'yaml';
import { badInput } from '../../base/exit.ts';
import { decodeText, isText } from '../../base/text-file.ts';
import { readCompose } from '../../compose/compose-text.ts';
import type { WrittenService } from '../../compose/written-fields.ts';
import type { LocatedSpec } from '../spec-files.ts';

/** A service in one compose file, before merging and interpolation. */
export interface ComposeService {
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
}

/** A missing file keeps its path. */
export const resolveLinks = (path: string): Promise<string> => realpath(path).catch(() => path);

/** The stacks of a spec, with absolute paths. Empty if the spec has errors. */
export const stackFilesOf = ({ file, document }: LocatedSpec) =>
  (document.spec?.spec.stacks ?? []).map(({ name, compose, env }) => ({
    name,
    paths: compose.map((path) => resolve(dirname(file.path), path)),
    envPath: env === null ? null : resolve(dirname(file.path), env),
  }));

/**
 * Reads the services of a spec's stacks without the docker client. A service has one entry for each file that mentions
 * it, in the order in which Docker merges the files.
 */
export async function readComposeServices(place: LocatedSpec): Promise<readonly ComposeService[]> {
  const services: ComposeService[] = [];
  for (const { name: stack, paths, envPath } of stackFilesOf(place))
    for (const path of paths) {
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
  return services;
}
