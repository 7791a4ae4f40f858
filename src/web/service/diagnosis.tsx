import type { Child } from 'hono/jsx';
import { diagnosed } from '../../model/diagnosis.ts';
import { problemsOf } from '../../model/problems/collect.ts';
import { stepOfCause } from '../../model/service/diagnosis.ts';
import { isUnhealthy } from '../../model/service/health.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { withdrawnServicesOf } from '../../model/status/withdrawn-services.ts';
import { blamedTaskOf, type ServiceDetails } from '../../operations/services/details.ts';
import { type FailureOutput, hasLog } from '../../operations/services/logs.ts';
import { SERVICE_STYLE } from '../../report/services.ts';
import { capitalizeSentence } from '../hold-card.tsx';
import { Steps } from '../next-steps.tsx';
import { Relative, Timed } from '../time.tsx';

interface DiagnosisProps {
  readonly details: ServiceDetails;
  readonly status: ClusterStatus;
  readonly output: FailureOutput | null;
  /** Shown instead of the log lines to a viewer who may not read them. */
  readonly locked: Child;
  readonly now: number;
}

function explain({ name, cause, stack: own, health }: ServiceDetails, status: ClusterStatus) {
  const ofLostNode = problemsOf(status).find(({ awaitsDataNode, subject }) => awaitsDataNode && subject?.name === name);
  if (ofLostNode && isUnhealthy(health)) return ofLostNode;
  if (cause) return diagnosed(cause.message, stepOfCause(cause));
  // Without a failed task, only the stack can explain a problem, such as a port that Docker refuses to publish.
  const stack = status.stacks?.find((candidate) => candidate.name === own?.name && candidate.state !== 'Healthy');
  if (!stack || !(isUnhealthy(health) || withdrawnServicesOf(stack).includes(name))) return null;
  return { cause: stack.cause ?? stack.because, nextSteps: stack.nextSteps };
}

/** Why the service fails or was withdrawn, what to do, and the last lines of the task that failed. */
export const Diagnosis = ({ details, status, output, locked, now }: DiagnosisProps) => {
  const explanation = explain(details, status);
  if (explanation === null) return null;
  const { cause: message, nextSteps = [] } = explanation;
  const { health, outageStep } = details;
  const failingTask = blamedTaskOf(details);
  const { hint, healthCheckOutput, lines = [] } = output ?? {};
  const steps = hint?.nextStep ? [{ text: hint.nextStep }] : nextSteps;
  return (
    <section class={`diagnosis is-${SERVICE_STYLE[health].tone === 'bad' ? 'bad' : 'warn'}`} id="diagnosis">
      <h2>
        <Timed text={capitalizeSentence(hint?.meaning ? `${message}: ${hint.meaning}` : message)} />
      </h2>
      <Steps of={outageStep ? [outageStep, ...steps.filter(({ text }) => text !== outageStep.text)] : steps} />
      {healthCheckOutput && (
        <p>
          <b>Health check output:</b> <code>{healthCheckOutput}</code>
        </p>
      )}
      {failingTask && hasLog(failingTask) && locked}
      {failingTask && lines.length > 0 && (
        <>
          <p class="quiet">
            Last lines of {failingTask.name} on {failingTask.node}, which{' '}
            {failingTask.state === 'running' ? 'started' : 'exited'} <Relative at={failingTask.changedAt} now={now} />
          </p>
          <pre class="console">
            {lines.map(({ stream, text }) => (
              <span class={text.includes(hint?.line ?? '\n') ? 'culprit' : stream}>{text}</span>
            ))}
          </pre>
        </>
      )}
    </section>
  );
};
