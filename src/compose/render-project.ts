import { resolve } from 'node:path';
import { fail, ok } from '../base/result.ts';
import type { RunProgram } from '../base/run-program.ts';
import { redactVariableValues } from '../docker/redact-values.ts';
import { orderOf, type StackDeclaration } from '../model/cluster-spec/stacks-schema.ts';
import { FORMAT_FIELD, type StackFilesResult } from '../model/stack.ts';
import type { StartProbes } from '../model/start-probes.ts';
import { digestOf } from './content-digest.ts';
import { dataWarnings } from './data-warnings.ts';
import { declaredSpecsOf } from './declared-spec.ts';
import { labelWarnings } from './label-warnings.ts';
import { ecrWarnings } from './notices.ts';
import type { ReadEntry } from './project/entries.ts';
import type { Project } from './project/load-project.ts';
import { plainValueOf } from './project/source.ts';
import { loadDecryptedProject, type TranslateProject } from './read-project.ts';
import { dependencyErrors } from './refusals/dependency-rules.ts';
import { validateStack } from './refusals/refusals.ts';
import type { RenderedStack } from './rendered-stack.ts';
import { withoutRoutedPorts } from './routed-ports.ts';
import { type DecryptFile, isSopsEncrypted } from './sops.ts';
import { desiredFrom, filesIn, type StackFile, withDigests } from './stack-file.ts';
import { withStartProbes } from './start-probes.ts';
import { withStartups } from './startup.ts';
import { withUpdateOrders } from './translate/update-order.ts';
import type { WrittenService } from './written-fields.ts';

export interface ProjectAccess {
  /** The directory of the cluster spec. */
  readonly directory: string;
  readonly read: ReadEntry;
  readonly run: RunProgram;
  readonly decrypt: DecryptFile;
  /** Of the project, if the caller has loaded it already. */
  readonly translate?: TranslateProject;
  /** Replaces the start probes of the release or the copy. `file` is complete except for them. */
  readonly chooseProbes?: (file: StackFile, project: Project, stored: StartProbes) => Promise<StartProbes>;
}

/** The errors go into the status, whose size is limited. */
const MAX_LISTED_ERRORS = 50;

/** Renders a stack with `format: Compose`. Its hash depends on neither the docker client nor the location of its files. */
export async function renderProject(
  stack: StackDeclaration,
  { directory, read, run, decrypt, translate, chooseProbes }: ProjectAccess,
  signal: AbortSignal,
): Promise<StackFilesResult<RenderedStack>> {
  const source = translate
    ? { translate }
    : await loadDecryptedProject(stack, directory, read, (path) => decrypt(path, signal));
  const { project, generated, files, ...loaded } = source.translate(stack);
  const missingFiles = [...files.keys()].filter((path) => !files.get(path)?.bytes && read(path).kind === 'missing');
  const envPath = stack.env === null ? null : resolve(directory, stack.env);
  if (envPath !== null && missingFiles.includes(envPath))
    return { ...fail(`the env file ${envPath} does not exist`), isEnvMissing: true };
  // An empty variable explains errors such as a mount without a source, or an image without a tag.
  const { unsetVariables, variableAdvice } = project;
  const hints =
    unsetVariables === undefined ? [] : [`note: ${unsetVariables}. If one needs a value, ${variableAdvice}`];
  if (loaded.errors.size > 0) return { ...failWith([...loaded.errors, ...hints]), missingFiles };

  const secrets = new Set(filesIn({ services: {}, secrets: loaded.file.secrets ?? {} }));
  const digests = new Map<string, string>();
  const sizes = new Map<string, number>();
  for (const path of new Set(filesIn(loaded.file))) {
    const bytes = generated.get(path) ?? files.get(path)?.bytes ?? Buffer.alloc(0);
    // The `content` of a config may have a password from a variable.
    digests.set(path, await digestOf(bytes, secrets.has(path) || generated.has(path)));
    if (!isSopsEncrypted(bytes)) sizes.set(path, bytes.length);
  }
  const routed = withoutRoutedPorts(loaded.file, stack);
  const unprobed = withDigests(stack.name, stack.edition === 2 ? withUpdateOrders(routed, stack) : routed, digests);
  const startProbes = (await chooseProbes?.(unprobed, project, loaded.startProbes)) ?? loaded.startProbes;
  const file = withStartProbes(unprobed, project, startProbes);
  const serviceSpecs: unknown[] = [];
  const errors = [
    ...(await validateStack(stack.name, file, sizes, run, signal, (spec) => serviceSpecs.push(spec), true)),
    ...(orderOf(stack) === 'DependsOn' ? dependencyErrors(file) : []),
  ];
  const { values, locate } = project;
  const names = [stack.name, ...Object.keys(file.services)];
  if (errors.length > 0)
    return failWith([
      ...errors.map(
        ({ path, word, message }) => `${locate(path, word)}: ${redactVariableValues(message, values, names)}`,
      ),
      ...hints,
    ]);
  const written = Object.fromEntries(
    [...project.services].map(([key, { origins }]) => [
      key,
      [{ [FORMAT_FIELD]: 'Compose' }, ...origins.map(({ node }) => (plainValueOf(node) ?? {}) as WrittenService)],
    ]),
  );
  const desired = withStartups(desiredFrom(stack.name, file, written), project, stack, startProbes);
  const notices = [
    ...loaded.warnings,
    ...(stack.registryAuth ? [] : ecrWarnings(file)),
    ...labelWarnings(file, locate, values),
    ...dataWarnings(stack.name, desired, locate),
  ];
  return ok({
    file,
    generated,
    written,
    notices,
    values,
    sourceFiles: [...files.keys()],
    ...(Object.keys(startProbes).length > 0 && { startProbes }),
    desired,
    specs: declaredSpecsOf(serviceSpecs),
  });
}

function failWith(all: readonly string[]): StackFilesResult<never> {
  const unique = [...new Set(all)];
  const omitted = unique.length - MAX_LISTED_ERRORS;
  const errors = [...unique.slice(0, MAX_LISTED_ERRORS), ...(omitted > 0 ? [`and ${omitted} more errors`] : [])];
  return { ...fail(errors.join('; ')), errors };
}
