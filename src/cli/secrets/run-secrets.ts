import { resolve } from 'node:path';
import { badInput, CliError, EXIT } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { rollbackOf } from '../../operations/deploy/release/rollback-guard.ts';
import { REPLACED_DIRECTORY, SAVED_SPEC, saveSecrets } from '../../operations/secrets/save-secrets.ts';
import { type StackSecrets, stackSecretsIn } from '../../operations/secrets/stack-secrets.ts';
import { printable } from '../../report/printable.ts';
import { readStatus } from '../../report/status-files.ts';
import { dayAndTime } from '../../report/time.ts';
import { plural } from '../../report/words.ts';
import type { ControllerFiles, ReleaseStore } from '../../spec-files/delivery/release-store.ts';
import { entryIn } from '../../spec-files/delivery/releases.ts';
import { findClusterSpec } from '../../spec-files/find-spec.ts';
import { print } from '../command.ts';
import { confirmSteps } from '../confirm-steps.ts';
import type { CliContext } from '../context.ts';
import { withReleaseStore } from '../install/open-release-store.ts';
import { operatorOf } from '../operator.ts';

export interface SecretsFlags {
  readonly save?: string;
  readonly purge?: true;
  readonly yesIKnow?: string;
}

export interface SecretsRequest extends SecretsFlags {
  readonly cluster: string;
  readonly stack?: string | undefined;
}

/** Runs `skep secrets`, which prints no value. Returns the exit code. */
export async function runSecrets(
  request: SecretsRequest,
  paths: Paths,
  context: CliContext,
  withStore = withReleaseStore,
): Promise<number> {
  const { cluster, stack, save } = request;
  if (context.env.SKEP_INSTALLED)
    throw badInput('This command does not run on a manager. Run it in the directory with your specs.');
  if (request.purge && stack === undefined)
    throw badInput(`--purge needs the name of a stack. To list them: ${SKEP.listSecrets(cluster)}`);
  const located = await findClusterSpec(cluster, paths);
  // Only a valid spec says where the controller is.
  if (!located.document.spec) throw badInput(`the spec of ${cluster} has errors: ${SKEP.validate(located.file.path)}`);
  return withStore(located, paths, context, async (store) => {
    const base = await store.read();
    // The copy matters most when something is broken, so it does not depend on the status.
    const status = await readStatus(paths.status, cluster).catch(() => null);
    const all = stackSecretsIn(base, (name) => anyRollbackOf(name, status)?.to ?? undefined);
    const stacks = all.filter((one) => one.stack === (stack ?? one.stack));
    const [first] = stacks;
    const spec = base.specOrigin && save !== undefined ? base.located?.file.text : undefined;
    if (!first && (spec === undefined || stack !== undefined)) {
      const message = `The controller of ${cluster} stores no release${stack ? ` of ${stack}` : ''}. Without released: true, a stack's secrets are files in the specs directory.`;
      if (stack !== undefined || save !== undefined) throw badInput(message);
      print(context, message);
      return EXIT.success;
    }
    if (first && request.purge) return purge(first, request, { store, base, paths }, context);
    if (save !== undefined) await saveSecrets(stacks, resolve(context.cwd, save), spec);
    const withSpec = spec === undefined ? '' : ` The controller's spec is in ${SAVED_SPEC}.`;
    const count = stacks.flatMap(({ files }) => files).length;
    const earlier = stacks.some(({ replaced }) => replaced.length > 0)
      ? ` Earlier versions are under ${REPLACED_DIRECTORY}, with the numbers above.`
      : '';
    const last =
      save === undefined
        ? `They are in no backup. To save a copy: ${SKEP.saveSecrets(cluster, stack)}`
        : `Saved ${plural(count, 'file')} in ${save}.${earlier}${withSpec} The copy is not encrypted: move it to a password manager.`;
    print(context, [...stacks.flatMap((one) => describeStack(cluster, one)), last].map(printable));
    return stacks.some(({ problem }) => problem) ? EXIT.failure : EXIT.success;
  });
}

/** Also a withdrawal. */
const anyRollbackOf = (stack: string, file: StatusFile | null) =>
  rollbackOf(stack, file) ?? file?.status.stacks?.find(({ name }) => name === stack)?.rollback;

function describeStack(cluster: string, { stack, entry, problem, files, replaced }: StackSecrets): readonly string[] {
  const remarks = {
    released: '',
    unknown: '',
    copied: ' (its entry lacks released: true, so it runs with the secrets of its copy)',
    none: ` (it has no entry; to delete its release: ${SKEP.purgeSecrets(cluster, stack)})`,
  };
  const namesOf = (variables: readonly string[]): string => (variables.length > 0 ? `: ${variables.join(', ')}` : '');
  const restored = replaced.flatMap(({ path, age, isRestored }) => (isRestored ? `${path} (${age})` : []));
  const warning = `  Warning: ${stack} is rolled back, so its services may run with ${restored.join(', ')} instead of the current version. For a rebuild with those values, use the earlier version.`;
  return [
    `Stack ${stack}${remarks[entry]}`,
    ...(files.length === 0 ? [`  ${problem ?? 'It has no secrets.'}`] : []),
    ...files.map(({ path, variables }) => `  ${path}${namesOf(variables)}`),
    ...(replaced.length > 0 ? ['  Earlier versions:'] : []),
    ...replaced.map(
      ({ path, age, by, at, variables }) =>
        `    ${path} (${age}), replaced by ${by}, ${dayAndTime(at)}${namesOf(variables)}`,
    ),
    ...(restored.length > 0 ? [warning] : []),
    '',
  ];
}

async function purge(
  { stack, entry, problem, files, replaced }: StackSecrets,
  { cluster, yesIKnow }: SecretsRequest,
  { store, base, paths }: { readonly store: ReleaseStore; readonly base: ControllerFiles; readonly paths: Paths },
  context: CliContext,
): Promise<number> {
  const scope = entry === 'none' ? 'release' : 'replaced';
  const refuse = (reason: string) => new CliError(`${reason} Nothing was deleted.`);
  async function assertUnused(): Promise<void> {
    if (scope === 'release') {
      // A release may arrive before the controller has fetched its entry.
      const local = await findClusterSpec(cluster, paths);
      if (entryIn(local, stack))
        throw refuse(`${local.file.shown} still has an entry for ${stack}. Pull, or remove it.`);
      return;
    }
    const status = await readStatus(paths.status, cluster);
    if (!status || status.status.staleSince)
      throw refuse(`Whether ${stack} is rolled back is unknown, because ${cluster} has no current status.`);
    if (anyRollbackOf(stack, status))
      throw refuse(`Stack ${stack} is rolled back, so it may run with an earlier version. Release it first.`);
  }
  if (problem && scope === 'replaced') throw refuse(problem);
  await assertUnused();
  if (scope === 'replaced' && replaced.length === 0) {
    print(context, `The secrets of ${stack} have no earlier versions.`);
    return EXIT.success;
  }
  const versions = plural(replaced.length, 'earlier version');
  const subject =
    scope === 'release'
      ? `the release of ${stack}, with ${plural(files.length, 'secret file')} and ${versions}`
      : `${versions} of the secrets of ${stack}`;
  const note =
    scope === 'release' ? 'Any services and volumes of the stack stay, and their data may need these secrets.' : null;
  await confirmSteps(
    { name: cluster, steps: [`Permanently delete ${subject}`], note, confirmation: yesIKnow },
    context,
  );
  // The prompt may have been open for a long time.
  await assertUnused();
  if ((await store.purge(base, { stack, scope, by: operatorOf(context) })) === 'conflict')
    throw refuse('Another run has changed the files of the controller: try again.');
  print(context, `Deleted ${subject}.`);
  return EXIT.success;
}
