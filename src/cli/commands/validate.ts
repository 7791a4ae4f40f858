import { dirname, relative, resolve, sep } from 'node:path';
import { mapLimit } from '../../base/concurrency.ts';
import { EXIT } from '../../base/exit.ts';
import { groupedBy } from '../../base/grouped-by.ts';
import { readWithin } from '../../base/read-within.ts';
import type { ClusterName } from '../../model/ids.ts';
import { printable } from '../../report/printable.ts';
import { plural } from '../../report/words.ts';
import {
  allLocatedSpecs,
  describeSpecLocation,
  duplicateNameErrors,
  formatValidationErrors,
  type LocatedSpec,
  readSpecArgument,
  type SpecFile,
  validationErrorsIn,
} from '../../spec-files/spec-files.ts';
import type { AddCommand } from '../command.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';

export const addValidate: AddCommand = ({ register, context, action }) => {
  const command = register('validate', { runs: 'here' })
    .description('Validate spec files and list all errors. Needs no controller and no provider.')
    .argument('[path...]', 'files or directories (default: all of --specs)');
  withPaths(command, 'specs').action(
    action(async (paths: readonly string[], flags: PathFlags) => {
      const { specs } = pathsOf(flags, context);
      const files: SpecFile[] = [];
      /**
       * For each file, the directory that its file references must stay within: the specs directory, or the directory
       * given as an argument.
       */
      const roots = new Map<SpecFile, string>();
      for (const path of paths.length > 0 ? paths : [specs]) {
        const absolutePath = resolve(context.cwd, path);
        for (const file of await readSpecArgument(path, context.cwd)) {
          files.push(file);
          roots.set(
            file,
            file.path.startsWith(specs + sep)
              ? specs
              : file.path === absolutePath
                ? dirname(absolutePath)
                : absolutePath,
          );
        }
      }
      const documents = allLocatedSpecs(files);
      const unlocated: Unlocated = new Map();
      const results = await mapLimit(documents, MAX_CONCURRENCY, async (located) => {
        const root = roots.get(located.file) ?? specs;
        const { checkBackupSettings } = await import('../../spec-files/check-backup-settings.ts');
        const { checkTrackedSecrets } = await import('../../spec-files/tracked-secrets.ts');
        const { findOutsideLinks } = await import('../../spec-files/outside-links.ts');
        const checks = [
          await checkTemplateFile(located, root),
          await checkStackFiles(located, root, unlocated, context),
          await checkBackupSettings(located, root, context),
          await checkTrackedSecrets(located, root, context),
        ];
        const links = findOutsideLinks(located, root);
        if (!links) return checks;
        const warnings = links.addTo(checks.flatMap((check) => check.warnings)).flatMap((text) => text.split('\n'));
        return [
          { errors: checks.flatMap((check) => check.errors).map(links.redact), warnings: warnings.map(printable) },
        ];
      });
      const errors = [
        ...formatValidationErrors([...files.flatMap(validationErrorsIn), ...duplicateNameErrors(documents)]),
        ...results.flat().flatMap((result) => result.errors),
      ];
      print(context, errors);
      const warnings = [...new Set(results.flat().flatMap((result) => result.warnings))];
      for (const [first = '', ...others] of groupedBy(warnings, (text) => unlocated.get(text) ?? text).values())
        printStderr(
          context,
          others.length > 0 ? `${first}\n  (also in ${plural(others.length, 'other cluster')})` : first,
        );
      const specWarnings = documents.flatMap(({ document: { name, warnings } }) =>
        warnings.map((text) => ({ name, text })),
      );
      for (const [text, group] of groupedBy(specWarnings, ({ text }) => text))
        printStderr(context, `${group.map(({ name }) => name).join(', ')}: ${text}`);
      if (errors.length > 0) {
        printStderr(context, `${plural(errors.length, 'error')}; ${plural(files.length, 'file')} read.`);
        return EXIT.badInput;
      }
      print(context, `${plural(documents.length, 'cluster spec')} in ${plural(files.length, 'file')}: valid.`);
      return EXIT.success;
    }),
  );
};

/** Maximum number of cluster specs checked concurrently. */
const MAX_CONCURRENCY = 4;

/** Errors and warnings in the files that a cluster spec references. */
interface CheckResult {
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
}

/** The text of each message about a stack without its location. Clusters that share a stack's files have equal ones. */
type Unlocated = Map<string, string>;

/** Checks the CloudFormation template that a cluster spec references. A template given by URL is not checked. */
async function checkTemplateFile(located: LocatedSpec, root: string): Promise<CheckResult> {
  const { template, parameters = {} } = located.document.spec?.spec.aws ?? {};
  if (!template || template.file === null) return { errors: [], warnings: [] };
  const content = readWithin(root, located.file.path, template.file);
  const withLocation = (text: string): string =>
    printable(`${describeSpecLocation(located)}:1: ${template.file}: ${text}`);
  if (!content.ok) return { errors: [withLocation(content.problem)], warnings: [] };
  const { validateCustomTemplate: validateTemplate } = await import('../../model/cloudformation/validate-template.ts');
  const { errors, warnings } = validateTemplate(content.value, { ...template, parameters });
  return { errors: errors.map(withLocation), warnings: warnings.map(withLocation) };
}

/**
 * Reads a cluster spec's compose files as the controller would, and validates them with the docker client if it is
 * installed.
 */
async function checkStackFiles(
  located: LocatedSpec,
  root: string,
  unlocated: Unlocated,
  context: CliContext,
): Promise<CheckResult> {
  const { name, spec } = located.document;
  if (!name || !spec?.spec.stacks) return { errors: [], warnings: [] };
  const [{ readDeclaredStacks }, { NO_CLIENT }] = await Promise.all([
    import('../../operations/preview/observe-cluster.ts'),
    import('../../base/run-program.ts'),
  ]);
  const ref = { cluster: name as ClusterName, spec, path: located.file.path };
  // A released stack has no files here. `skep deploy` validates them.
  const stacks = (await readDeclaredStacks(ref, {}, root, context)).filter(({ desired }) => !desired?.isReleaseMissing);
  /**
   * Stack → what it needs that is missing and ignored by git. The controller gets such a file by other means, so its
   * absence in CI is not an error.
   */
  const unchecked = new Map<string, string>();
  const formatFindings = new Map<string, CheckResult>();
  const { checkFormat } = await import('../../spec-files/check-format.ts');
  const directory = dirname(located.file.path);
  for (const { name: stack, desired } of stacks) {
    const declaration = spec.spec.stacks.find((candidate) => candidate.name === stack);
    if (!declaration) continue;
    const missing = desired?.isEnvMissing ? [declaration.env ?? ''] : (desired?.missingFiles ?? []);
    const ignored = await Promise.all(missing.map((file) => isIgnored(directory, file, context)));
    if (missing.length > 0 && ignored.every(Boolean))
      unchecked.set(stack, desired?.isEnvMissing ? 'the env file' : relative(directory, missing[0] ?? ''));
    const isRejected = desired?.ok === false && desired.problem !== NO_CLIENT && !desired.isEnvMissing;
    formatFindings.set(stack, await checkFormat(declaration, { cluster: name, directory, root, isRejected }, context));
  }
  const { declaredExposureWarnings } = await import('../../model/exposure/notices.ts');
  function withLocation(stack: string, ...lines: readonly string[]): string {
    const text = `stack ${stack}: ${lines.map(printable).join('\n')}`;
    const message = `${printable(locateStack(located, stack))}:1: ${text}`;
    unlocated.set(message, text);
    return message;
  }
  return {
    errors: stacks.flatMap(({ name: stack, desired }) => {
      const isFailed = desired?.ok === false && desired.problem !== NO_CLIENT && !unchecked.has(stack);
      const errors = [
        ...(isFailed ? (desired.errors ?? [desired.problem]) : []),
        ...(formatFindings.get(stack)?.errors ?? []),
      ];
      return errors.map((error) => withLocation(stack, error));
    }),
    warnings: stacks.flatMap(
      ({
        name: stack,
        desired,
        exposure,
        notices = [],
        rollbackGaps = [],
        updateGaps: [gap, ...remediations] = [],
      }) => [
        ...[
          ...notices,
          ...declaredExposureWarnings(spec, exposure ? [{ exposure }] : []),
          ...rollbackGaps,
          ...(formatFindings.get(stack)?.warnings ?? []),
        ].map((notice) => withLocation(stack, notice)),
        ...(spec.spec.alerts?.mute ?? []).flatMap(({ reason, subject }) =>
          reason.startsWith('Service') &&
          desired?.ok &&
          desired.value.services.some((service) => service.name === `${stack}_${subject}`)
            ? withLocation(
                stack,
                `spec.alerts.mute has the subject ${subject}, but this stack's service is ${stack}_${subject}`,
              )
            : [],
        ),
        ...(gap === undefined ? [] : [withLocation(stack, gap, ...remediations)]),
        ...(desired?.ok === false && desired.problem === NO_CLIENT ? [NO_CLIENT_WARNING] : []),
        ...(unchecked.has(stack)
          ? [withLocation(stack, `not checked: ${unchecked.get(stack)} is ignored by git and missing here`)]
          : []),
      ],
    ),
  };
}

async function isIgnored(directory: string, file: string, context: CliContext): Promise<boolean> {
  const git = await import('../../base/ask-git.ts');
  return git.isIgnored(directory, relative(directory, resolve(directory, file)), context);
}

/**
 * The location of the stack's declaration, e.g. `demo.yaml:12`, found by a text search. Falls back to the start of the
 * cluster spec.
 */
function locateStack(located: LocatedSpec, stack: string): string {
  const { file, document } = located;
  const lines = file.text.split('\n');
  const findLineFrom = (from: number, pattern: RegExp): number =>
    lines.findIndex((text, i) => i >= from && pattern.test(text));
  const listLine = findLineFrom(document.line - 1, /\bstacks:/);
  const stackLine =
    listLine === -1 ? -1 : findLineFrom(listLine, new RegExp(`\\bname: *["']?${stack}["']? *([,}#]|$)`));
  return stackLine === -1 ? describeSpecLocation(located) : `${file.shown}:${stackLine + 1}`;
}

const NO_CLIENT_WARNING =
  'There is no docker client here, so the compose files were read but not validated with Docker.';
