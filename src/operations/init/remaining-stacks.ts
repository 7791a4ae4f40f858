import { existsSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';
import { gitLines } from '../../base/ask-git.ts';
import type { Caller } from '../../base/caller.ts';
import { diskEntries, isWithin } from '../../compose/project/entries.ts';
import { type ReadProject, readProject } from '../../compose/read-project.ts';
import { serviceFactsOf } from '../../compose/service-data.ts';
import type { StackDeclaration } from '../../model/cluster-spec/stacks-schema.ts';
import { backsUp, userOf } from '../../model/data/data-users.ts';
import { withNonPlainData } from '../../model/data/non-plain-data.ts';
import type { Paths } from '../../model/paths.ts';
import { isShippedImage } from '../../model/shipped-images.ts';
import { isReleased } from '../../model/stack-source.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { defaultEnvOf } from '../../spec-files/default-files.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import { projectNameOf } from '../deploy/choose-name.ts';
import { copyDirectoriesOf } from '../deploy/locate-project.ts';

/** What each stack of the spec needs after its cluster was rebuilt, as far as this directory can tell. */

export interface RemainingStack {
  readonly name: string;
  /** Its release or its images were lost with the server. Otherwise the controller deploys it from the specs directory. */
  readonly needsDeploy: boolean;
  /** The files for `--secret`, relative to the project. */
  readonly secrets: readonly string[];
  /** The services whose data, or part of it, no backup has. Null if that is unknown here. */
  readonly startingEmpty: readonly string[] | null;
  /** It is deployed only once an earlier stack is healthy. */
  readonly isDependent: boolean;
}

type Context = Caller & { readonly cwd: string };

export async function remainingStacksOf(
  located: LocatedSpec,
  lastStatus: ClusterStatus | null,
  { specs }: Paths,
  context: Context,
): Promise<readonly RemainingStack[]> {
  const { stacks = [], backups } = located.document.spec?.spec ?? {};
  const remaining = stacks.map(async (stack) => {
    const copy =
      !isReleased(stack) && stack.format === 'Compose'
        ? readProject(stack, dirname(located.file.path), diskEntries(specs))
        : null;
    const { project = copy, secrets = [] } = isReleased(stack) ? await readCheckout(stack, located, context) : {};
    const isReadable = project !== null && project.project.services.size > 0;
    return {
      name: stack.name,
      needsDeploy: isReleased(stack) || Object.values(stack.built ?? {}).some(isShippedImage),
      secrets,
      startingEmpty: isReadable
        ? withoutBackupInFiles(stack, project, Boolean(backups))
        : withoutBackupInStatus(stack.name, lastStatus),
      isDependent: stack.after.length > 0,
    };
  });
  return Promise.all(remaining);
}

/** `project` is null unless the working directory is the project of this released stack. */
async function readCheckout(stack: StackDeclaration, located: LocatedSpec, context: Context) {
  const { cwd } = context;
  const absolute = (path: string): string => resolve(dirname(located.file.path), path);
  // The entry has the paths of a copy, unless the project is in the specs directory.
  const home = copyDirectoriesOf(stack.name, located).find((copy) => isWithin(copy, absolute(stack.compose[0] ?? '')));
  if (home === undefined) return { project: null, secrets: [] };
  const inProject = (path: string): string => resolve(cwd, relative(home, absolute(path)));
  const read = diskEntries(cwd);
  const compose = stack.compose.map(inProject).filter(existsSync);
  const env = stack.env === null ? null : inProject(stack.env);
  const isOnlyStack = located.document.spec?.spec.stacks?.length === 1;
  if (compose.length === 0 || !(isOnlyStack || projectNameOf({ compose, env }, read) === stack.name))
    return { project: null, secrets: env ? [relative(cwd, env)] : [] };
  const entry = { ...stack, compose, env: env ?? defaultEnvOf(compose, read), privateFiles: [] };
  const project = readProject(entry, cwd, read);
  const files = [...project.files].flatMap(([path, { role }]) =>
    (role === 'env' || role === 'secret') && isWithin(cwd, path) ? relative(cwd, path) : [],
  );
  const list = ['-c', 'core.quotePath=false', '--literal-pathspecs', 'ls-files', '--', ...files];
  const tracked = (files.length > 0 && (await gitLines(cwd, list, context))) || [];
  return { project, secrets: files.filter((path) => !tracked.includes(path)) };
}

function withoutBackupInFiles(stack: StackDeclaration, { file }: ReadProject, hasBackups: boolean): readonly string[] {
  const users = Object.keys(file.services).map((key) =>
    userOf(withNonPlainData(serviceFactsOf(stack.name, key, file), stack)),
  );
  const isBackedUp = (source: string): boolean => hasBackups && users.some((user) => backsUp(user, source));
  return users
    .filter(({ writes, remote, kinds }) =>
      writes.some((source) => !remote.includes(source) && kinds[source] !== 'scratch' && !isBackedUp(source)),
    )
    .map(({ name }) => name);
}

function withoutBackupInStatus(stack: string, status: ClusterStatus | null): readonly string[] | null {
  if (!status?.stacks?.some(({ name }) => name === stack)) return null;
  const services = (status.services ?? []).filter((service) => service.stack === stack).map(({ name }) => name);
  const volumes = (status.volumes ?? []).filter(({ node, lastBackupAt }) => node !== null && lastBackupAt === null);
  return services.filter((service) => volumes.some(({ users }) => users.includes(service)));
}
