import { Argument } from 'commander';
import { CliError, EXIT } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import type { DoctorFinding } from '../../model/finding.ts';
import type { SurveyOptions } from '../../model/hosts/survey.ts';
import type { ClusterDocument } from '../../providers/refs.ts';
import type { Paint } from '../../report/paint.ts';
import {
  allLocatedSpecs,
  formatValidationErrors,
  readSpecArgument,
  readSpecDirectory,
  type SpecFile,
  validationErrorsIn,
} from '../../spec-files/spec-files.ts';
import { type AddCommand, print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { outputOption } from '../flags.ts';
import { type SshFlags, sshSettingsOf, withSshOptions } from '../ssh-options.ts';

interface Flags extends PathFlags, SshFlags {
  readonly output: 'text' | 'json';
}

export const addDoctor: AddCommand = ({ register, context, action }) => {
  const command = register('doctor', { runs: 'onStatusCopy', needsNoSpec: true })
    .description(
      'Diagnose a swarm, managed by skep or not: report each problem, its impact and the commands to fix it. Without a server, check whether this host can run local clusters. Changes nothing, except that the local check briefly starts a test node and removes it.',
    )
    .addArgument(
      new Argument(
        '[file]',
        'SSH destination of a manager; a cluster name; or a spec file or directory to check against this host (default: the demo that npm start creates)',
      ),
    )
    .addArgument(
      new Argument(
        '[servers...]',
        'additional servers that are not in a swarm yet: check whether they can form one together',
      ),
    )
    .addOption(outputOption('text', 'json'));
  withPaths(withSshOptions(command), 'specs', 'status', 'state').action(
    action(async (argument: string | undefined, otherServers: readonly string[], flags: Flags) => {
      if (argument === undefined) {
        const files = await readSpecDirectory(pathsOf(flags, context).specs).catch(() => []);
        pointToRemoteClusters(files, context);
        return printResult(await diagnoseLocalhost(files, flags, context), flags, context);
      }
      if (otherServers.length > 0)
        return printResult(await diagnoseServers([argument, ...otherServers], flags, context), flags, context);
      const { findTarget } = await import('../doctor/find-target.ts');
      const target = await findTarget(argument, pathsOf(flags, context), context);
      if (target.kind === 'server') {
        const surveyOptions = { destination: target.destination, ssh: sshSettingsOf(flags, context.cwd) };
        return printResult(await diagnoseSwarm(surveyOptions, flags, context), flags, context);
      }
      const spec = target.kind === 'cluster' ? target.located.document.spec : null;
      if (target.kind === 'cluster' && spec?.spec.aws)
        return printResult(await diagnoseAws({ spec, path: target.located.file.path }, flags, context), flags, context);
      if (target.kind === 'cluster' && spec)
        return printResult(
          await diagnoseSwarm({ spec, path: target.located.file.path }, flags, context),
          flags,
          context,
        );
      const files = target.kind === 'cluster' ? [target.located.file] : await readSpecArgument(argument, context.cwd);
      const errors = formatValidationErrors(files.flatMap(validationErrorsIn));
      for (const line of errors) printStderr(context, line);
      return errors.length > 0
        ? EXIT.badInput
        : printResult(await diagnoseLocalClusters(files, flags, context), flags, context);
    }),
  );
};

/** Without an argument, the command checks only this host, which says nothing about a cluster on other servers. */
function pointToRemoteClusters(files: readonly SpecFile[], context: CliContext): void {
  const commands = allLocatedSpecs(files).flatMap(({ document: { spec } }) =>
    spec?.spec.hosts || spec?.spec.aws ? SKEP.doctor(spec.metadata.name) : [],
  );
  if (commands.length > 0) printStderr(context, `Checking this host. To check a cluster: ${commands.join(', or ')}`);
}

interface DoctorResult {
  readonly findings: readonly DoctorFinding[];
  render(width: number, paint: Paint): readonly string[];
}

/** Checks a swarm, managed or not, through one of its managers or using a cluster spec. */
async function diagnoseSwarm(
  target: SurveyOptions | ClusterDocument,
  flags: Flags,
  context: CliContext,
): Promise<DoctorResult> {
  const [{ diagnoseSwarm }, { asFindings, swarmText }] = await Promise.all([
    import('../../operations/doctor/diagnose-swarm.ts'),
    import('../render/swarm-text.ts'),
  ]);
  const report = await diagnoseSwarm(target, pathsOf(flags, context), context);
  const [surveyOptions, cluster] = 'spec' in target ? [null, target.spec.metadata.name] : [target, null];
  return {
    findings: asFindings(report.findings, cluster),
    render: (width, paint) => swarmText(report, { survey: surveyOptions, cluster, width, paint }),
  };
}

/** Checks the swarm, and then skep's assumptions about AWS, which may be why the swarm does not respond. */
async function diagnoseAws(document: ClusterDocument, flags: Flags, context: CliContext): Promise<DoctorResult> {
  const [{ runSelfTest }, { doctorText }] = await Promise.all([
    import('../../operations/doctor/self-test.ts'),
    import('../render/doctor-text.ts'),
  ]);
  const cluster = document.spec.metadata.name;
  const swarm = await diagnoseSwarm(document, flags, context).catch((error: unknown): DoctorResult => {
    if (!(error instanceof CliError)) throw error;
    const findings = [{ check: 'members', level: 'trouble', cluster, saw: error.message, cure: null }] as const;
    return { findings, render: (width, paint) => doctorText(findings, width, paint) };
  });
  const checks = await runSelfTest(document, pathsOf(flags, context), context);
  const unlabeled = checks.map((finding) => ({ ...finding, cluster: null }));
  return {
    findings: [...swarm.findings, ...checks],
    render: (width, paint) => [
      ...swarm.render(width, paint),
      '',
      "Self-test of skep's assumptions about AWS:",
      '',
      ...doctorText(unlabeled, width, paint),
    ],
  };
}

/** Checks whether these servers could form a swarm. */
async function diagnoseServers(servers: readonly string[], flags: Flags, context: CliContext): Promise<DoctorResult> {
  const [{ diagnoseServers }, { doctorText }] = await Promise.all([
    import('../../operations/doctor/diagnose-servers.ts'),
    import('../render/doctor-text.ts'),
  ]);
  const findings = await diagnoseServers(servers, sshSettingsOf(flags, context.cwd), pathsOf(flags, context), context);
  return { findings, render: (width, paint) => doctorText(findings, width, paint) };
}

/** Checks this host: its swarm if it is a manager, and whether it can run local clusters. */
async function diagnoseLocalhost(files: readonly SpecFile[], flags: Flags, context: CliContext): Promise<DoctorResult> {
  const exam = await context.hostPreflight(pathsOf(flags, context));
  const engineInfo = await exam.engine(context.signal).finally(() => exam.close());
  // A missing engine is no problem if no declared cluster runs here.
  const declared = allLocatedSpecs(files).map(({ document }) => document.spec?.spec);
  const hasOnlyRemoteClusters =
    declared.length > 0 && declared.every((spec) => spec?.hosts || spec?.aws || spec?.cloud);
  const host = await diagnoseLocalClusters(!engineInfo.answers && hasOnlyRemoteClusters ? [] : null, flags, context);
  // Only managers report the node count.
  if (!engineInfo.answers || (engineInfo.facts.swarm?.nodes ?? null) === null) return host;
  const { socket } = engineInfo.facts;
  const swarm = await diagnoseSwarm(
    { destination: 'localhost', ssh: sshSettingsOf(flags, context.cwd), socket },
    flags,
    context,
  );
  return {
    findings: [...swarm.findings, ...host.findings],
    render: (width, paint) => [
      ...swarm.render(width, paint),
      '',
      'Local clusters on this host:',
      '',
      ...host.render(width, paint),
    ],
  };
}

/**
 * Checks whether this host can run these clusters. If `files` is null, checks for the demo that `npm start` creates.
 */
async function diagnoseLocalClusters(
  files: readonly SpecFile[] | null,
  flags: Flags,
  context: CliContext,
): Promise<DoctorResult> {
  const declared =
    files?.flatMap(({ path, documents }) => documents.flatMap(({ spec }) => (spec ? { spec, path } : []))) ?? null;
  const [{ diagnoseClusters }, { doctorText }] = await Promise.all([
    import('../../operations/doctor/diagnose-clusters.ts'),
    import('../render/doctor-text.ts'),
  ]);
  const findings = await diagnoseClusters(declared, pathsOf(flags, context), context);
  return { findings, render: (width, paint) => doctorText(findings, width, paint) };
}

async function printResult(
  { findings, render }: DoctorResult,
  { output }: Flags,
  context: CliContext,
): Promise<number> {
  // An interrupted check is indistinguishable from one that could not run.
  context.signal.throwIfAborted();
  const { worstLevel } = await import('../../model/finding.ts');
  const level = worstLevel(findings);
  if (output === 'json') {
    const { printableJson } = await import('../../report/printable.ts');
    print(context, printableJson({ apiVersion: 'skep/v1alpha1', kind: 'DoctorReport', level, findings }));
  } else {
    const { paintFor, widthOf } = await import('../../report/paint.ts');
    const { stdout, env } = context;
    print(context, render(widthOf(stdout, env), paintFor(stdout, env)));
  }
  return level === 'trouble' ? EXIT.failure : EXIT.success;
}
