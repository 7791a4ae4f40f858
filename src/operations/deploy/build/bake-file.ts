import { badInput } from '../../../base/exit.ts';
import { buildIn } from '../../../compose/built-images.ts';
import { type Build, isLocalContext } from '../../../compose/project/build.ts';
import { isWithin } from '../../../compose/project/entries.ts';
import { isFields } from '../../../compose/project/field-types.ts';
import type { DeployDraft } from '../deploy-plan.ts';
import { sourcePathOf } from '../locate-project.ts';

/**
 * The input of `docker buildx bake`: a Compose file with only the `build` sections. Given the project's own files, bake
 * would take variables from the shell, and so build another project than skep deploys.
 */

type Env = Readonly<Record<string, string | undefined>>;
type Draft = Pick<DeployDraft, 'loaded' | 'project'>;

export interface BakeTarget {
  readonly key: string;
  readonly tag: string;
  /** In registry notation, e.g. `amd64`. */
  readonly arch: string;
}

/** skep decides where an image goes, and these keys could push it elsewhere, or give each build another digest. */
const IGNORED_KEYS = /^(tags|platforms|provenance|sbom|x-.*)$/;

/** The sections of these services, and of those that they use as contexts, with the paths of the project itself. */
export function buildsOf({ loaded, project }: Draft, keys: readonly string[]): ReadonlyMap<string, Build> {
  const builds = new Map<string, Build>();
  function add(key: string): void {
    const build = buildIn(loaded, key);
    if (!build || builds.has(key)) return; // bake reports a missing one
    const inSource = (context: string): string => (isLocalContext(context) ? sourceOf(project, context) : context);
    const contexts = Object.entries(isFields(build.additional_contexts) ? build.additional_contexts : {}).map(
      ([name, context]) => [name, inSource(String(context))] as const,
    );
    builds.set(key, { ...build, context: inSource(build.context), additional_contexts: Object.fromEntries(contexts) });
    for (const [, context] of contexts) if (context.startsWith('service:')) add(context.slice('service:'.length));
  }
  keys.forEach(add);
  return builds;
}

/** Also returns the variables that carry the build secrets, which thus reach no file. */
export function bakeFileOf(draft: Draft, targets: readonly BakeTarget[], shell: Env) {
  const { loaded, project } = draft;
  const secrets: Record<string, object> = {};
  const env: Record<string, string> = {};
  const builds = buildsOf(
    draft,
    targets.map(({ key }) => key),
  );
  const services = [...builds].map(([key, build]) => {
    const variable = (name: string) => loaded.services.get(key)?.values[name] ?? shell[name];
    for (const reference of Array.isArray(build.secrets) ? build.secrets : []) {
      const name = String(reference.source);
      const { file, environment } = loaded.secrets.get(name)?.value ?? {};
      const value = environment === undefined ? undefined : variable(environment);
      if (file === undefined && value === undefined)
        throw badInput(
          `${loaded.locate(['services', key, 'build', 'secrets'])}: service ${key}: the build secret ${name} ${environment ? `needs the variable ${environment}` : 'needs a file or an environment under the top-level secrets'}. Nothing was written.`,
        );
      const carrier = `SKEP_BUILD_SECRET_${Object.keys(env).length}`;
      if (value !== undefined) env[carrier] = value;
      secrets[name] = file === undefined ? { environment: carrier } : { file: sourceOf(project, file) };
    }
    const args = Object.entries(isFields(build.args) ? build.args : {}).flatMap(([name, written]) => {
      const value = written ?? variable(name);
      return value === undefined ? [] : [[name, value]];
    });
    const { tag, arch = targets[0]?.arch } = targets.find((target) => target.key === key) ?? {};
    const passed = Object.entries(build).filter(([field]) => !IGNORED_KEYS.test(field));
    const section = {
      ...Object.fromEntries(passed),
      ...(isFields(build.args) && { args: Object.fromEntries(args) }),
      ...{ platforms: [`linux/${arch}`], ...(tag && { tags: [tag] }) },
    };
    return [key, { build: section }];
  });
  const escaped = (_: string, value: unknown) => (typeof value === 'string' ? value.replaceAll('$', '$$$$') : value);
  return { text: JSON.stringify({ services: Object.fromEntries(services), secrets }, escaped), env };
}

/** The loader has resolved relative paths against the copy. A path that leaves it is refused, unless it is absolute. */
const sourceOf = (project: Draft['project'], path: string): string =>
  isWithin(project.home, path) ? sourcePathOf(project, path) : path;
