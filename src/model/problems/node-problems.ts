import { stepsOrText } from '../diagnosis.ts';
import { isSwarmWideHold } from '../hold.ts';
import { formatUtcTime, fromIsoTime } from '../iso-time.ts';
import { DOCUMENT_MISSING, pendingDeletionMessage } from '../status/pending-deletion.ts';
import { judgedPhaseOf } from '../status/scheduled-changes.ts';
import type { ClusterStatus, Phase } from '../status/status.ts';
import type { ProblemReason } from './catalog.ts';
import { type ClusterProblem, clusterProblem } from './cluster-problem.ts';
import { nodeSubject, serviceSubject } from './subject.ts';

/** Not a fault: the cluster's deletion awaits confirmation. */
export const AWAITING_CONFIRMATION = 'DeletionHeld';

/** The problems of the cluster as a whole, of its nodes and of their networks. */
export function nodeProblemsOf(status: ClusterStatus): readonly ClusterProblem[] {
  const holds = status.holds.map(holdProblem);
  const nodes = downNodeProblems(status, holds.find(isSwarmWideHold)?.id);
  const faults = (status.unreached ?? []).map(networkProblem);
  return [...deletionProblem(status), ...faults, ...holds, ...nodes, ...phaseProblem(status, nodes, faults)];
}

function deletionProblem(status: ClusterStatus): readonly ClusterProblem[] {
  if (!status.deletesAt) return [];
  const message = pendingDeletionMessage({ status }) ?? status.because;
  return [clusterProblem(DOCUMENT_MISSING, ofPhase(DOCUMENT_MISSING, status, message))];
}

/** The message of a phase already has its steps, so its notification does not append them. */
const ofPhase = (reason: string, { because, cause, nextSteps }: ClusterStatus, message = because) =>
  ({
    source: 'cluster',
    message,
    ...(cause && { cause, nextSteps, notification: { reason, text: message } }),
  }) as const;

function holdProblem({
  reason,
  what,
  why,
  release,
  nextSteps,
  isWished,
  machine,
  group,
}: ClusterStatus['holds'][number]): ClusterProblem {
  const confirmation = `its spec was removed, and skep retains the cluster until an operator decides, because ${why}. What you can do: ${release}`;
  // `catalogRowOf` has a fallback for the reasons of other versions.
  return clusterProblem(reason as ProblemReason, {
    source: 'hold',
    // Each deleted group is notified, also while another stack is held.
    ...(group && { id: `${reason} ${group}` }),
    subject: machine === undefined ? undefined : nodeSubject(machine),
    message: `held: ${what}, because ${why}`,
    cause: why,
    nextSteps: stepsOrText(nextSteps, release),
    isRequested: isWished === true,
    notification: reason === AWAITING_CONFIRMATION ? { reason, text: confirmation } : undefined,
  });
}

const DOWN_STATES: readonly string[] = ['unreachable', 'down', 'stopped'];

/** In these phases skep starts or deletes all machines. One that does not come up ends in a hold. */
const CHANGING_PHASES: readonly Phase[] = ['Creating', 'Deleting', 'Deleted'];

/** A node that an operator drained may be down, and so may one that an update is changing. */
function downNodeProblems({ nodes, phase }: ClusterStatus, explainedBy: string | undefined): readonly ClusterProblem[] {
  if (CHANGING_PHASES.includes(phase)) return [];
  return nodes
    .filter(({ state, down, aside }) => (DOWN_STATES.includes(state) || down) && !aside)
    .filter(({ failed }) => failed ?? phase !== 'Updating')
    .map(({ name, state: own, down, message, services = {} }) => {
      const state = down ? 'down' : own;
      const summary = `node ${name} is ${state}${message ? `: ${message}` : ''}`;
      const names = Object.keys(services).sort().join(', ');
      return clusterProblem('NodeDown', {
        source: 'node',
        subject: nodeSubject(name),
        message: summary,
        cause: message ?? `the node is ${state}`,
        explainedBy,
        notification: { reason: 'NodeDown', text: names === '' ? summary : `${summary}; it ran tasks of ${names}` },
      });
    });
}

function networkProblem(fault: NonNullable<ClusterStatus['unreached']>[number]): ClusterProblem {
  const { kind, nodes, service, what, answer } = fault;
  const ofNodes = nodes.length > 0 ? nodeSubject(nodes.join(', ')) : undefined;
  const subject = service === null ? ofNodes : serviceSubject(service);
  return clusterProblem(kind, {
    source: 'network',
    subject,
    message: `${what}, since ${formatUtcTime(fromIsoTime(fault.since))}`,
    cause: what,
    nextSteps: stepsOrText(fault.nextSteps, answer),
    isIntermittent: true,
  });
}

function phaseProblem(
  status: ClusterStatus,
  nodes: readonly ClusterProblem[],
  faults: readonly ClusterProblem[],
): readonly ClusterProblem[] {
  const { conditions, holds, apartFromWindow } = status;
  if (judgedPhaseOf(status) === 'Degraded') {
    const isOfFaults = (apartFromWindow ?? conditions.find(({ type }) => type === 'Ready'))?.reason === 'Unreached';
    const explainedBy = (isOfFaults ? faults : nodes)[0]?.id;
    const isSummary = isOfFaults && explainedBy !== undefined;
    const described = ofPhase('Degraded', status, apartFromWindow?.because);
    return [clusterProblem('Degraded', { ...described, explainedBy, isSummary })];
  }
  // A cluster that was never ready has no hold when a step is refused, or when its spec is invalid.
  const stalled = conditions.find(({ type, status }) => type === 'Stalled' && status === 'True');
  if (!stalled || holds.length > 0) return [];
  return [clusterProblem(stalled.reason as ProblemReason, ofPhase(stalled.reason, status))];
}
