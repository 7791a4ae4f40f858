import { sshCommandArguments } from '../../model/cluster-spec/ssh-destination.ts';
import { onManager, SKEP, withName } from '../../model/commands.ts';
import type { DoctorFinding } from '../../model/finding.ts';
import type { SurveyOptions } from '../../model/hosts/survey.ts';
import type { SwarmDiagnosis } from '../../operations/doctor/diagnose-swarm.ts';
import type { SwarmFinding } from '../../operations/doctor/swarm/finding.ts';
import type { Paint } from '../../report/paint.ts';
import { printable } from '../../report/printable.ts';
import { plural } from '../../report/words.ts';
import { wrap } from '../../report/wrap.ts';
import { LEVEL_STYLE, summarizeFindings } from './doctor-text.ts';

export interface SwarmTextOptions {
  /** How skep connected to the swarm. Null if it used the cluster spec. */
  readonly survey: SurveyOptions | null;
  /**
   * The name of the managed cluster. Null for an unmanaged swarm, where suggested docker commands must be run on a
   * manager.
   */
  readonly cluster: string | null;
  readonly width: number;
  readonly paint: Paint;
}

/** Renders the doctor report for a swarm: each problem, its impact, and the commands that fix it. */
export function swarmText(
  { inspection, findings, durationMs }: SwarmDiagnosis,
  { survey, cluster, width, paint }: SwarmTextOptions,
): readonly string[] {
  const { members } = inspection.swarm;
  const managers = members.filter(({ role }) => role === 'manager').length;
  const size = `${plural(members.length, 'server')}, ${plural(managers, 'manager')}`;
  const address = members.find(({ id }) => id === inspection.self)?.address ?? 'SERVER';
  const manager = inspection.servers.find(({ node }) => node === inspection.self)?.ssh ?? survey?.destination ?? '';
  const isLocalhost = survey?.socket !== undefined;
  const heading = `${cluster ?? (isLocalhost ? 'This swarm' : survey?.destination)}: ${size}. Checked in ${Math.max(1, Math.round(durationMs / 1_000))} s; nothing was changed.`;
  const localizeCommands = (text: string): string => (cluster === null ? onManager(text) : withName(text, cluster));

  const renderFinding = ({ level, saw, effect, remediations = [] }: SwarmFinding): readonly string[] => {
    const { sign, tone } = LEVEL_STYLE[level];
    return [
      ...wrapWithPrefix(`${sign} `, printable(saw), width).map((line) => paint(tone, line)),
      ...(effect === undefined ? [] : wrapWithPrefix('    ', printable(effect), width)),
      ...remediations.flatMap(({ description, command }) => {
        const descriptionLines =
          description === ''
            ? []
            : wrapWithPrefix(
                '    → ',
                printable(localizeCommands(`${description}${command === undefined ? '' : ':'}`)),
                width,
              );
        // A command stays on one line, so that it can be copied.
        return command === undefined
          ? descriptionLines
          : [...descriptionLines, `        ${printable(localizeCommands(command))}`];
      }),
    ];
  };
  const problems = findings.filter(({ level }) => level !== 'ok');
  const passed = findings.filter(({ level }) => level === 'ok');
  const hasManagerCommands = problems.some(({ remediations = [] }) =>
    remediations.some(({ command = '' }) => onManager(command) !== command),
  );
  return [
    ...wrapWithPrefix('', printable(heading), width),
    '',
    ...problems.flatMap((finding) => [...renderFinding(finding), '']),
    ...passed.flatMap(renderFinding),
    '',
    summarizeFindings(findings),
    ...(survey && hasManagerCommands && !isLocalhost
      ? [`Run docker commands on a manager:  ssh ${sshCommandArguments(manager)}`]
      : []),
    ...(survey && inspection.managedBy === null
      ? [`To manage this swarm (asks first):  ${SKEP.adopt(isLocalhost ? address : manager, 'prod')}`]
      : []),
    ...(cluster === null ? [] : [`To see what skep is doing:  ${SKEP.explain(cluster)}`]),
  ];
}

function wrapWithPrefix(prefix: string, text: string, width: number): readonly string[] {
  return wrap(text, width - prefix.length).map((part, i) => (i === 0 ? prefix : ' '.repeat(prefix.length)) + part);
}

/** Converts swarm findings to the machine-readable format. */
export const asFindings = (findings: readonly SwarmFinding[], cluster: string | null): readonly DoctorFinding[] =>
  findings.map(({ check, level, saw, effect, remediations = [] }) => {
    const remediation = remediations
      .map(({ description, command }) =>
        command === undefined ? description : `${description ? `${description}: ` : ''}${command}`,
      )
      .join('; ');
    const localized = cluster === null ? onManager(remediation) : withName(remediation, cluster);
    return { check, level, cluster, saw, cure: localized || null, ...(effect !== undefined && { effect }) };
  });
