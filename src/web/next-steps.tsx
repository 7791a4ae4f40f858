import type { Child } from 'hono/jsx';
import type { NextStep } from '../model/diagnosis.ts';
import { isRecoveryStep, isRestoreStep } from '../model/problems/recovery-steps.ts';
import { plural } from '../report/words.ts';
import { Timed } from './time.tsx';

interface StepsProps {
  readonly of: readonly NextStep[];
  readonly label?: string;
  /** A button that performs one of the steps which lose data. It is collapsed with them. */
  readonly destructiveAction?: Child;
}

/** What an operator can do. The steps that can lose data are collapsed, except for a restore or a return to a move's source that no safer step precedes. */
export const Steps = ({ of, label = 'Next step:', destructiveAction }: StepsProps) => {
  if (of.length === 0) return null;
  const safe = of.filter((step, i) => !step.losesData || (i === 0 && isRecoveryStep(step)));
  const destructive = of.filter((step) => !safe.includes(step));
  const restore = destructive.some(isRestoreStep) ? ', including the restore of a backup' : '';
  return (
    <div class="ways">
      {safe.length > 0 && <span class="quiet">{label} </span>}
      {safe.length > 1 ? <StepList of={safe} /> : safe.map((step) => <Step {...step} />)}
      {destructive.length > 0 && (
        <details class="destructive">
          <summary>
            {plural(destructive.length, 'option')} that can lose data{restore}
          </summary>
          <StepList of={destructive} />
          {destructiveAction}
        </details>
      )}
    </div>
  );
};

const StepList = ({ of }: Pick<StepsProps, 'of'>) => (
  <ul>
    {of.map((step) => (
      <li>
        <Step {...step} />
      </li>
    ))}
  </ul>
);

export const Step = ({ text, command }: NextStep) => {
  const at = command ? text.lastIndexOf(command) : -1;
  if (!command || at < 0) return <Timed text={text} />;
  return (
    <>
      <Timed text={text.slice(0, at)} />
      <Command text={command} />
      <Timed text={text.slice(at + command.length)} />
    </>
  );
};

/** A command with a Copy button. Never pass it text from a log, a commit or an error. */
export const Command = ({ text }: { readonly text: string }) => (
  <span class="command">
    <Code text={text} />{' '}
    <button type="button" aria-live="polite">
      Copy<span class="hidden"> {text}</span>
    </button>
  </span>
);

/** A command. Lines break only between words, because a flag split across lines gets mistyped. */
export const Code = ({ text }: { readonly text: string }) => (
  <code class="typed">
    {text.split(' ').map((word, i) => (
      <>
        {i > 0 && ' '}
        {word.includes('-') ? <span>{word}</span> : word}
      </>
    ))}
  </code>
);
