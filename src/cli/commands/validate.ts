import { dirname, resolve, sep } from 'node:path';
import { mapLimit } from '../../base/concurrency.ts';
import { readWithin } from '../../base/read-within.ts';
import type { ClusterName } from '../../model/ids.ts';
import { printable } from '../../report/printable.ts';
import { plural } from '../../report/words.ts';
import type { AddCommand } from '../command.ts';
import { print, say } from '../command.ts';
import type { CliContext } from '../context.ts';
import { EXIT } from '../exit.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import {
  allLocatedSpecs,
  describeSpecLocation,
  duplicateNameErrors,
  formatValidationErrors,
  type LocatedSpec,
  readSpecArgument,
  type SpecFile,
  validationErrorsIn,
} from '../files/spec-files.ts';

export const addValidate: AddCommand = ({ program, context, action }) => {
  const command = program
    .command('validate')
    .description('Validate spec files and list all errors. Needs no controller and no provider.')
    .argument('<path...>', 'files or directories');
  withPaths(command, 'specs').action(
    action(async (paths: readonly string[], flags: PathFlags) => {
      const { specs } = pathsOf(flags, context);
      const files: SpecFile[] = [];
      /**
       * For each file, the directory that its file references must stay within: the specs directory, or the directory
       * given as an argument.
       */
      const roots = new Map<SpecFile, string>();
      for (const path of paths) {
        const given = resolve(context.cwd, path);
        for (const file of await readSpecArgument(path, context.cwd)) {
          files.push(file);
          roots.set(file, file.path.startsWith(specs + sep) ? specs : file.path === given ? dirname(given) : given);
        }
      }
      const documents = allLocatedSpecs(files);
      const named = await mapLimit(documents, MAX_CONCURRENCY, async (place) => {
        const root = roots.get(place.file) ?? specs;
        const { checkBackupSettings } = await import('../backup/check-settings.ts');
        const { checkTrackedSecrets } = await import('../files/tracked-secrets.ts');
        return [
          await checkTemplateFile(place, root),
          await checkStackFiles(place, root, context),
          await checkBackupSettings(place, root, context),
          await checkTrackedSecrets(place, root, context),
        ];
      });
      const wrong = [
        ...formatValidationErrors([...files.flatMap(validationErrorsIn), ...duplicateNameErrors(documents)]),
        ...named.flat().flatMap((one) => one.wrong),
      ];
      print(context, wrong);
      for (const odd of new Set(named.flat().flatMap((one) => one.odd))) say(context, odd);
      for (const { document } of documents)
        for (const warning of document.warnings) say(context, `${document.name}: ${warning}`);
      if (wrong.length > 0) {
        say(context, `${plural(wrong.length, 'error')}; ${plural(files.length, 'file')} read.`);
        return EXIT.badInput;
      }
      print(context, `${plural(documents.length, 'cluster spec')} in ${plural(files.length, 'file')}: valid.`);
      return EXIT.asWanted;
    }),
  );
};

/** Maximum number of cluster specs checked concurrently. */
const MAX_CONCURRENCY = 4;

/** Errors (`wrong`) and warnings (`odd`) in the files that a cluster spec references. */
interface CheckResult {
  readonly wrong: readonly string[];
  readonly odd: readonly string[];
}

/** Checks the CloudFormation template that a cluster spec references. A template given by URL is not checked. */
async function checkTemplateFile(place: LocatedSpec, root: string): Promise<CheckResult> {
  const { template, parameters = {} } = place.document.spec?.spec.aws ?? {};
  if (!template || template.file === null) return { wrong: [], odd: [] };
  const read = readWithin(root, place.file.path, template.file);
  const about = (text: string): string => printable(`${describeSpecLocation(place)}:1: ${template.file}: ${text}`);
  if (!read.ok) return { wrong: [about(read.problem)], odd: [] };
  const { validateCustomTemplate: judge } = await import('../../model/cloudformation/validate-template.ts');
  const { wrong, odd } = judge(read.value, { ...template, parameters });
  return { wrong: wrong.map(about), odd: odd.map(about) };
}

/**
 * Reads a cluster spec's compose files as the controller would, and validates them with the docker client if it is
 * installed.
 */
async function checkStackFiles(place: LocatedSpec, root: string, context: CliContext): Promise<CheckResult> {
  const { name, spec } = place.document;
  if (!name || !spec?.spec.stacks) return { wrong: [], odd: [] };
  const [{ readDeclaredStacks }, { NO_CLIENT }] = await Promise.all([
    import('../plan/observe-cluster.ts'),
    import('../../base/run-program.ts'),
  ]);
  const ref = { cluster: name as ClusterName, spec, path: place.file.path };
  const looks = await readDeclaredStacks(ref, {}, root, context);
  /**
   * Stacks whose env file is missing and ignored by git. The controller gets that file by other means, so its absence
   * in CI is not an error.
   */
  const unjudged = new Set<string>();
  for (const { name: stack, desired } of looks) {
    const env = spec.spec.stacks.find((one) => one.name === stack)?.env;
    if (desired?.isEnvMissing && env && (await isIgnored(dirname(place.file.path), env, context))) unjudged.add(stack);
  }
  const about = (stack: string, text: string): string =>
    printable(`${locateStack(place, stack)}:1: stack ${stack}: ${text}`);
  return {
    wrong: looks.flatMap(({ name: stack, desired }) =>
      desired?.ok === false && desired.problem !== NO_CLIENT && !unjudged.has(stack)
        ? about(stack, desired.problem)
        : [],
    ),
    odd: looks.flatMap(({ name: stack, desired, notices = [], updateGaps: [gap, ...cures] = [] }) => [
      ...notices.map((notice) => about(stack, notice)),
      ...(gap === undefined ? [] : [[about(stack, gap), ...cures.map(printable)].join('\n')]),
      ...(desired?.ok === false && desired.problem === NO_CLIENT ? [NO_CLIENT_WARNING] : []),
      ...(unjudged.has(stack) ? [about(stack, 'not checked: the env file is ignored by git and missing here')] : []),
    ]),
  };
}

async function isIgnored(folder: string, file: string, { env, signal }: CliContext): Promise<boolean> {
  const { runProgram } = await import('../../base/run-program.ts');
  const how = { env: { PATH: env.PATH ?? '' }, limitMs: 10_000 };
  const ran = await runProgram('git', ['-C', folder, 'check-ignore', '--quiet', file], how, signal).catch(() => null);
  return ran?.code === 0;
}

/**
 * The location of the stack's declaration, e.g. `demo.yaml:12`, found by a text search. Falls back to the start of the
 * cluster spec.
 */
function locateStack(place: LocatedSpec, stack: string): string {
  const { file, document } = place;
  const lines = file.text.split('\n');
  const after = (from: number, pattern: RegExp): number =>
    lines.findIndex((text, i) => i >= from && pattern.test(text));
  const list = after(document.line - 1, /\bstacks:/);
  const at = list === -1 ? -1 : after(list, new RegExp(`\\bname: *["']?${stack}["']? *([,}#]|$)`));
  return at === -1 ? describeSpecLocation(place) : `${file.shown}:${at + 1}`;
}

const NO_CLIENT_WARNING =
  'There is no docker client here, so the compose files were read but not validated with Docker.';
