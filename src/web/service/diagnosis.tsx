import type { Child } from 'hono/jsx';
import { isUnhealthy } from '../../model/service/health.ts';
import type { ServiceDetails } from '../../operations/services/details.ts';
import { type FailureOutput, hasLog } from '../../operations/services/logs.ts';
import { SERVICE_STYLE } from '../../report/services.ts';
import { capitalizeSentence } from '../hold-card.tsx';
import { Sentence } from '../sentence.tsx';
import { Relative } from '../time.tsx';

interface DiagnosisProps {
  readonly details: ServiceDetails;
  readonly output: FailureOutput | null;
  /** Shown instead of the log lines to a viewer who may not read them. */
  readonly locked: Child;
  readonly now: number;
}

/**
 * Why the service fails, what to do, and the last lines of the task that failed. Log text is never passed to
 * `Sentence`, which would offer a command in it for copying.
 */
export const Diagnosis = ({ details: { cause, failingTask, stack, health }, output, locked, now }: DiagnosisProps) => {
  // Without a failed task, only the stack can explain a problem, such as a port that Docker refuses to publish.
  const ofStack = stack && stack.state !== 'Healthy' && isUnhealthy(health) ? stack.because : null;
  const message = cause?.message ?? ofStack;
  if (message === null) return null;
  const { hint, healthCheckOutput, lines = [] } = output ?? {};
  const nextStep = hint?.nextStep ?? cause?.nextStep;
  return (
    <section class={`diagnosis is-${SERVICE_STYLE[health].tone === 'bad' ? 'bad' : 'warn'}`} id="diagnosis">
      <h2>
        <Sentence text={capitalizeSentence(hint?.meaning ? `${message}: ${hint.meaning}` : message)} />
      </h2>
      {nextStep && (
        <p>
          <b>Next step:</b> <Sentence text={nextStep} />
        </p>
      )}
      {healthCheckOutput && (
        <p>
          <b>Health check output:</b> <code>{healthCheckOutput}</code>
        </p>
      )}
      {failingTask && hasLog(failingTask) && locked}
      {failingTask && lines.length > 0 && (
        <>
          <p class="quiet">
            Last lines of {failingTask.name} on {failingTask.node}, which exited{' '}
            <Relative at={failingTask.changedAt} now={now} />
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
