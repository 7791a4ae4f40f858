import { sshCommandArguments } from '../../model/cluster-spec/ssh-destination.ts';
import { onManager, SKEP, withName } from '../../model/commands.ts';
import type { Finding } from '../../model/finding.ts';
import type { SurveyOptions } from '../../model/hosts/survey.ts';
import type { Paint } from '../../report/paint.ts';
import { printable } from '../../report/printable.ts';
import { plural } from '../../report/words.ts';
import { wrap } from '../../report/wrap.ts';
import type { ExaminedSwarm } from '../doctor/swarm/examine-swarm.ts';
import type { SwarmFinding } from '../doctor/swarm/finding.ts';
import { LEVEL_STYLE, summarizeFindings } from './doctor-text.ts';

export interface SwarmTextOptions {
  /** How skep connected to the swarm. Null if it used the cluster spec. */
  readonly at: SurveyOptions | null;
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
  { seen, findings, tookMs }: ExaminedSwarm,
  { at, cluster, width, paint }: SwarmTextOptions,
): readonly string[] {
  const { members } = seen.swarm;
  const managers = members.filter(({ role }) => role === 'manager').length;
  const size = `${plural(members.length, 'server')}, ${plural(managers, 'manager')}`;
  const address = members.find(({ id }) => id === seen.self)?.address ?? 'SERVER';
  const manager = seen.servers.find(({ node }) => node === seen.self)?.ssh ?? at?.at ?? '';
  const isHere = at?.socket !== undefined;
  const head = `${cluster ?? (isHere ? 'This swarm' : at?.at)}: ${size}. Checked in ${Math.max(1, Math.round(tookMs / 1_000))} s; nothing was changed.`;
  const typed = (text: string): string => (cluster === null ? onManager(text) : withName(text, cluster));

  const block = ({ level, saw, effect, cures = [] }: SwarmFinding): readonly string[] => {
    const { sign, tone } = LEVEL_STYLE[level];
    return [
      ...wrapWithPrefix(`${sign} `, printable(saw), width).map((line) => paint(tone, line)),
      ...(effect === undefined ? [] : wrapWithPrefix('    ', printable(effect), width)),
      ...cures.flatMap(({ to, type }) => {
        const said =
          to === '' ? [] : wrapWithPrefix('    → ', printable(typed(`${to}${type === undefined ? '' : ':'}`)), width);
        // A command stays on one line, so that it can be copied.
        return type === undefined ? said : [...said, `        ${printable(typed(type))}`];
      }),
    ];
  };
  const [bad, good] = [findings.filter(({ level }) => level !== 'ok'), findings.filter(({ level }) => level === 'ok')];
  const isTyped = bad.some(({ cures = [] }) => cures.some(({ type = '' }) => onManager(type) !== type));
  return [
    ...wrapWithPrefix('', printable(head), width),
    '',
    ...bad.flatMap((finding) => [...block(finding), '']),
    ...good.flatMap(block),
    '',
    summarizeFindings(findings),
    ...(at && isTyped && !isHere ? [`Run docker commands on a manager:  ssh ${sshCommandArguments(manager)}`] : []),
    ...(at && seen.keptBy === null
      ? [`To manage this swarm (asks first):  ${SKEP.adopt(isHere ? address : manager, 'prod')}`]
      : []),
    ...(cluster === null ? [] : [`To see what skep is doing:  ${SKEP.explain(cluster)}`]),
  ];
}

function wrapWithPrefix(first: string, text: string, width: number): readonly string[] {
  return wrap(text, width - first.length).map((part, i) => (i === 0 ? first : ' '.repeat(first.length)) + part);
}

/** Converts swarm findings to the machine-readable format. */
export const asFindings = (findings: readonly SwarmFinding[], cluster: string | null): readonly Finding[] =>
  findings.map(({ check, level, saw, effect, cures = [] }) => {
    const cure = cures.map(({ to, type }) => (type === undefined ? to : `${to ? `${to}: ` : ''}${type}`)).join('; ');
    const typed = cluster === null ? onManager(cure) : withName(cure, cluster);
    return { check, level, cluster, saw, cure: typed || null, ...(effect !== undefined && { effect }) };
  });
