import { runProgram } from '../../base/run-program.ts';
import { createSopsDecryptor } from '../../compose/sops.ts';
import { isInFileSet } from '../../controller/store/release-files.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { type StackRedactor, stackRedactorOf } from '../../operations/secrets/stack-redactor.ts';
import type { ServiceDetails } from '../../operations/services/details.ts';
import type { FailureOutput } from '../../operations/services/logs.ts';
import { printable } from '../../report/printable.ts';
import { localReleaseStore } from '../../spec-files/delivery/local-release-store.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { withReleaseStore } from '../install/open-release-store.ts';

/**
 * Replaces the secrets of a service's stack in what its task has printed. If they cannot be read, only a terminal gets
 * that text, because a pipeline stores its output.
 */
export async function redactOutput(
  output: FailureOutput,
  { cluster, service, paths }: { readonly cluster: string; readonly service: ServiceDetails; readonly paths: Paths },
  context: CliContext,
): Promise<FailureOutput> {
  const { lines, hint, healthCheckOutput } = output;
  if (lines.length === 0 && !healthCheckOutput) return output;
  const { redact = (text: string) => text, isComplete = false } =
    (await openRedactor(cluster, service, paths, context).catch(() => null)) ?? {};
  if (!isComplete) {
    const outcome = context.stdout.isTTY
      ? 'may show them.'
      : `is omitted. To read it: ${SKEP.logs(cluster, service.name)}`;
    printStderr(context, printable(`The secrets of ${service.name} cannot be read here, so its output ${outcome}`));
    if (!context.stdout.isTTY) return { lines: [], healthCheckOutput: null, hint: hint && { ...hint, line: '' } };
  }
  return {
    lines: lines.map((line) => ({ ...line, text: redact(line.text) })),
    hint: hint && { ...hint, line: redact(hint.line) },
    healthCheckOutput: healthCheckOutput && redact(healthCheckOutput),
  };
}

async function openRedactor(
  cluster: string,
  service: ServiceDetails,
  paths: Paths,
  context: CliContext,
): Promise<StackRedactor> {
  const local = await localReleaseStore(cluster, paths).read();
  // On a manager, the local files are the controller's.
  const isOnManager = isInFileSet(paths.specs);
  const controller =
    isOnManager || !local.located
      ? local
      : await withReleaseStore(local.located, paths, context, (store) => store.read());
  const decrypt = createSopsDecryptor(runProgram, context.env);
  // A stack whose entry was removed may still run.
  const stack =
    service.stack?.name ?? [...controller.releases.keys()].find((name) => service.name.startsWith(`${name}_`));
  if (stack === undefined) return { redact: (text) => text, isComplete: true };
  return stackRedactorOf(controller, stack, (path, bytes) => decrypt(path, context.signal, bytes));
}
