import { clusterOfOwner } from '../../model/aws-controller.ts';
import { SKEP } from '../../model/commands.ts';
import { awsCommandsOf, describeSteps, type NextStep, sentenceOf, stepsOrText } from '../../model/diagnosis.ts';
import { holdPage } from '../../model/hold.ts';
import type { ClusterProblem } from '../../model/problems/cluster-problem.ts';
import { problemsOf, withoutDismissedAdvice } from '../../model/problems/collect.ts';
import { isSimulated, TRAITS, usesExistingMachines } from '../../model/provider-traits.ts';
import { parseConvergence } from '../../model/status/history-change.ts';
import { legacyRetryAdvice } from '../../model/status/legacy-text.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { phaseLabelOf } from '../../model/status/summary.ts';
import { holdsOf, nodesReady, SIMULATED, statusReasonOf, withoutStackHolds } from '../../report/cluster-branch.ts';
import { headlineOf } from '../../report/headline.ts';
import { describeLostQuorum } from '../../report/lost-quorum.ts';
import type { Paint, Tone } from '../../report/paint.ts';
import { printableDeep } from '../../report/printable.ts';
import { isBookkeepingStep } from '../../report/shown-forecast.ts';
import { stepBranches } from '../../report/step-branches.ts';
import { ago, span } from '../../report/time.ts';
import { nameList } from '../../report/words.ts';
import { wrapAround } from '../../report/wrap.ts';
import { describeEstimate } from './forecast-impact.ts';

export interface ExplainFacts {
  /** ms since the epoch */
  readonly now: number;
  /** A controller is running. */
  readonly alive: boolean;
}

/** Describes a cluster in prose: its state, the causes, the next steps, and what the operator can do. */
export function explainText(raw: StatusFile, facts: ExplainFacts, width: number, paint: Paint): readonly string[] {
  const file = printableDeep({ ...raw, status: withoutDismissedAdvice(raw.status) });
  const sections = [
    headlineLines(file, facts),
    section('Problems', problemLines(file)),
    section('Holds', holdLines(file, facts)),
    section('Notices', noticeLines(file)),
    section('Next steps', nextStepLines(file)),
    section('What you can do', remediationLines(file, facts)),
    section('Recent changes', historyLines(file, facts)),
  ];
  const commands = awsCommandsOf(problemsOf(file.status));
  return sections
    .filter((lines) => lines.length > 0)
    .flatMap((lines, i) => [...(i > 0 ? [''] : []), ...render(lines, commands, width, paint)]);
}

interface Line {
  readonly indent: string;
  readonly text: string;
  readonly tone: Tone;
}

function render(lines: readonly Line[], commands: readonly string[], width: number, paint: Paint): string[] {
  return lines.flatMap(({ indent, text, tone }) =>
    wrapAround(commands, text, width - indent.length).map(
      (part, i) => (i === 0 ? indent : ' '.repeat(indent.length)) + paint(tone, part),
    ),
  );
}

const line = (text: string, tone: Tone = 'plain'): Line => ({ indent: '', text, tone });
const item = (text: string): Line => ({ indent: '  * ', text, tone: 'plain' });

const section = (title: string, texts: readonly string[]): Line[] =>
  texts.length === 0 ? [] : [line(`${title}:`), ...texts.map(item)];

function headlineLines({ metadata, status }: StatusFile, { alive }: ExplainFacts): Line[] {
  const badge = isSimulated(status.provider) ? ` ${SIMULATED}` : '';
  const { label, tone } = headlineOf(status);
  const state = label === phaseLabelOf(status) ? ` is ${label}` : `: ${label}`;
  const reason = describeLostQuorum(status) ?? withoutStackHolds(statusReasonOf(status), status);
  const lines = [line(`${metadata.name}${badge}${state}, ${nodesReady(status)}.`, tone), line(reason)];
  if (!alive)
    lines.push(line('No controller is running: skep changes nothing, and this is the last known state.', 'warn'));
  return lines.filter(({ text }) => text !== '');
}

function problemLines({ status }: StatusFile): string[] {
  const { managers } = status;
  // Holds have their own section, and the headline has the phase.
  const problems = withoutRepeatedDataLoss(problemsOf(status)).filter(
    ({ source, severity }) => severity !== 'advice' && source !== 'hold' && source !== 'cluster',
  );
  const unknown = status.nodes.filter(
    ({ state, down, aside }) => aside || state === 'paused' || (state === 'unknown' && !down),
  );
  const pending = status.pendingTasks.filter(
    ({ service }) => !status.services?.some(({ name, cause }) => name === service && cause),
  );
  return [
    ...status.complaints,
    ...(managers && managers.margin < 0
      ? [
          `quorum is lost: ${managers.reachable} of ${managers.members} managers are reachable, ${managers.quorum} are required`,
        ]
      : []),
    ...problems.map((problem) => `${describeProblem(problem)}${problem.isMuted ? ' (notifications are muted)' : ''}`),
    ...unknown.map((node) => `node ${node.name} is ${node.state}${node.message ? `: ${node.message}` : ''}`),
    ...new Set(pending.map(({ service, detail }) => `service ${service} has pending tasks: ${detail}`)),
    ...status.strangers.map(({ what, why }) => `unmanaged resource, ignored: ${what} (${why})`),
    ...(status.lastProblem && describeLostQuorum(status) === null ? [`last error: ${status.lastProblem}`] : []),
  ];
}

/** A service that awaits the node with its data has one problem, which a notice and the state of its stack only repeat. */
function withoutRepeatedDataLoss(problems: readonly ClusterProblem[]): readonly ClusterProblem[] {
  const awaitingData = problems.filter(({ awaitsDataNode }) => awaitsDataNode);
  const repeats = ({ reason, subject, explainedBy }: ClusterProblem, original: ClusterProblem): boolean =>
    (reason === 'DataNodeLost' && subject?.name === original.subject?.name) ||
    (reason === 'StackDegraded' && explainedBy === original.id);
  return problems.filter((problem) => !awaitingData.some((original) => repeats(problem, original)));
}

/** The steps of a held stack have their own section, which marks those that can lose data. */
function describeProblem({ reason, source, subject, message, cause, details, nextSteps = [] }: ClusterProblem): string {
  if (reason === 'StackHeld') return `stack ${subject?.name} is held: ${sentenceOf({ cause, details })}`;
  return source === 'drift' ? `${message}; ${describeSteps(nextSteps)}` : message;
}

const noticeLines = ({ status }: StatusFile): string[] => [
  ...problemsOf(status).flatMap(({ severity, message }) => (severity === 'advice' ? message : [])),
  ...(status.stacks ?? []).flatMap(({ name, notices = [] }) => notices.map((notice) => `stack ${name}: ${notice}`)),
  ...status.pools.flatMap(({ name, scaling }) => (scaling ? [`${name} has ${scaling}`] : [])),
];

const holdLines = ({ status }: StatusFile, { now }: ExplainFacts): string[] =>
  holdsOf(status).map(
    ({ what, reason, why, since }) =>
      `${what} (${reason}): ${why}; for ${span(Date.parse(since), now)}. See ${holdPage(reason)}`,
  );

function nextStepLines({ status }: StatusFile): string[] {
  const visibleSteps = <S extends { kind: string; why: string }>(planSteps: readonly S[] = []): readonly S[] =>
    planSteps.filter((s) => !isBookkeepingStep(s));
  const steps = visibleSteps(status.plan?.nextBatch).map(({ what, why }) => `${what}: ${why}`);
  const laterCount = visibleSteps(status.plan?.road).length - steps.length;
  if (steps.length > 0 && laterCount > 0) steps.push(`then ${laterCount} more (${SKEP.plan()} shows all)`);
  const { estimate } = status.plan ?? {};
  const finalMargin = status.plan?.road.at(-1)?.marginAfter;
  return estimate ? [...steps, ...describeEstimate({ estimate, isCut: estimate.isCut }, finalMargin)] : steps;
}

function remediationLines({ metadata: { name }, status }: StatusFile, { alive }: ExplainFacts): string[] {
  const specFixes =
    status.complaints.length === 0
      ? []
      : [`correct the file${status.observedSpecHash ? '; until then the last valid version stays in effect' : ''}`];
  const problems = problemsOf(status);
  const awaitingData = problems.filter(({ awaitsDataNode }) => awaitsDataNode);
  const dataSteps = awaitingData.flatMap(({ nextSteps = [] }) => nextSteps);
  const isNew = ({ command, text }: NextStep): boolean =>
    !dataSteps.some((step) => (command === undefined ? step.text === text : step.command === command));
  const remediations = [
    ...new Set([
      ...specFixes,
      ...holdsOf(status).flatMap(({ release, nextSteps }) => stepLines(stepsOrText(nextSteps, release))),
      ...awaitingData.flatMap(({ nextSteps = [] }) => stepLines(nextSteps)),
      ...(status.unreached ?? []).map(({ answer }) => answer),
      ...(status.services ?? []).flatMap(({ name: service, cause }) =>
        cause && !awaitingData.some(({ subject }) => subject?.name === service)
          ? [`${service}: ${cause.nextStep}; details: ${SKEP.explain(name, service)}`]
          : [],
      ),
      ...(status.stacks ?? []).flatMap((stack) =>
        stack.nextSteps
          ? stepLines(stack.nextSteps.filter(isNew), `stack ${stack.name}: `)
          : legacyStackAdvice(name, stack, status),
      ),
      ...[...(status.backups ?? []), ...(status.jobs ?? [])].flatMap(({ nextSteps = [] }) => stepLines(nextSteps)),
      ...problems.flatMap(({ source, subject, nextSteps = [] }) =>
        source === 'site' ? stepLines(nextSteps, `${subject?.name}: `) : [],
      ),
      ...(status.notices ?? []).flatMap(({ cure, nextSteps }) => stepLines(stepsOrText(nextSteps, cure))),
    ]),
  ];
  if (status.deletesAt)
    remediations.unshift(`restore the cluster spec, or retain the cluster without one: ${SKEP.pause(name)}`);
  if (status.phase === 'Orphaned' && usesExistingMachines(status.provider))
    remediations.push(`release the swarm unchanged: ${SKEP.release(name)}`);
  const hasObservationFailed = status.conditions.some(({ reason }) => reason === 'LookFailed');
  if (hasObservationFailed && status.provider !== null && TRAITS[status.provider].usesLocalEngine)
    remediations.push(`check whether Docker is stopped or overloaded on this host: ${SKEP.doctor()}`);
  if (!alive)
    remediations.push(
      clusterOfOwner(status.controller?.owner ?? '')
        ? `check the controller's instance: ${SKEP.doctor(name)}`
        : `start the controller: ${SKEP.run()}`,
    );
  if (status.phase === 'Ready') {
    if (!isSimulated(status.provider)) remediations.push(`run docker commands: ${SKEP.docker(name, 'node ls')}`);
    if (status.endpoints.length > 0) remediations.push(`connect to ${nameList(status.endpoints)}`);
  }
  // Do not advise the command that is printing this.
  return remediations.filter((text) => !text.endsWith(SKEP.explain(name)));
}

const stepLines = (steps: readonly NextStep[], subject = ''): string[] =>
  stepBranches('', steps).map(({ head, tail }) => `${subject}${head && `${head} `}${tail}`);

/** The advice for a stack whose status skep 0.10 or earlier wrote, without `nextSteps`. */
function legacyStackAdvice(
  cluster: string,
  {
    name,
    because,
    change,
    alternativeChange,
    dataHold,
    isRetryable,
  }: NonNullable<StatusFile['status']['stacks']>[number],
  status: StatusFile['status'],
) {
  if (change && alternativeChange)
    return [`upgrade the database of stack ${name}: ${SKEP.confirmUpgrade(cluster, change)}`];
  if (dataHold)
    return [
      ...dataHold.advice.map((advice) => `stack ${name}: ${advice}`),
      ...(change ? [`stack ${name}: or run ${SKEP.confirm(cluster, change)}, which ${dataHold.outcome}`] : []),
    ];
  if (change !== undefined) return [`approve the held change to stack ${name}: ${SKEP.confirm(cluster, change)}`];
  const legacy = status.controller?.writer === undefined ? legacyRetryAdvice(because) : undefined;
  const command = isRetryable ? SKEP.retry(cluster, `stack/${name}`) : legacy;
  return command ? [`retry stack ${name}: ${command}`] : [];
}

const historyLines = ({ status }: StatusFile, { now }: ExplainFacts): string[] =>
  status.history.map((entry) => {
    const suffix = entry.result === 'AsDeclared' || entry.result === 'Deleted' ? '' : `: ${entry.result}`;
    return `${ago(Date.parse(entry.at), now)}: ${describeChange(entry.change)}${suffix}`;
  });

function describeChange(change: string): string {
  const converged = parseConvergence(change);
  if (!converged) return change;
  const { generation, after } = converged;
  return after === 'Updating' ? `updated to version ${generation} of the spec` : `Ready again, after ${after}`;
}
