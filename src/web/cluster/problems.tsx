import { plural } from '../../report/words.ts';
import { capitalizeSentence } from '../hold-card.tsx';
import { Steps } from '../next-steps.tsx';
import { State, servicePath } from '../table.tsx';
import { Relative, Timed } from '../time.tsx';
import type { AdviceGroup, ProblemItem } from './findings.ts';
import { SiteLink } from './sites.tsx';

/** These fit on the first screen of a laptop. */
const MAX_OPEN_PROBLEMS = 6;

interface ProblemsProps {
  readonly cluster: string;
  readonly problems: readonly ProblemItem[];
  readonly now: number;
}

/** What is broken, each with its cause and the next step. */
export const Problems = ({ cluster, problems, now }: ProblemsProps) => {
  const [worst] = problems;
  if (!worst) return null;
  const rest = problems.slice(MAX_OPEN_PROBLEMS);
  return (
    <section class={`panel problems is-${worst.state.tone}`} id="problems">
      <div class="panel-head">
        <h2>{plural(problems.length, 'problem')}</h2>
      </div>
      <ProblemList cluster={cluster} problems={problems.slice(0, MAX_OPEN_PROBLEMS)} now={now} />
      {rest.length > 0 && (
        <details class="more">
          <summary>{rest.length} more</summary>
          <ProblemList cluster={cluster} problems={rest} now={now} />
        </details>
      )}
    </section>
  );
};

const ProblemList = ({ cluster, problems, now }: ProblemsProps) => (
  <ul>
    {problems.map(({ state, subject, service, isSite, cause, nextSteps = [], change, isMuted }) => (
      <li>
        <State {...state} />
        <div>
          <p>
            <b>
              {service ? (
                <a href={servicePath(cluster, service)}>{subject}</a>
              ) : isSite ? (
                <SiteLink url={subject} />
              ) : (
                <Timed text={subject} />
              )}
            </b>{' '}
            <Timed text={capitalizeSentence(cause)} />
            {isMuted && <span class="quiet"> (notifications are muted)</span>}
          </p>
          <Steps of={nextSteps} />
        </div>
        {change && (
          <p class="changed quiet" title={change.subject ?? change.summary}>
            Changed <Relative at={change.at} now={now} />
            {change.commit && (
              <span>
                <code>{change.commit.slice(0, 8)}</code> {change.author}
              </span>
            )}
          </p>
        )}
      </li>
    ))}
  </ul>
);

/** Standing advice. Closed, it is one line. Opened, it has one line per kind. */
export const Advice = ({ groups }: { readonly groups: readonly AdviceGroup[] }) =>
  groups.length === 0 ? null : (
    <details class="advice" id="advice">
      <summary>
        <b>{plural(groups.length, 'recommendation')}</b>{' '}
        <span class="quiet">{groups.map(({ title }) => title).join(' · ')}</span>
      </summary>
      {groups.map(({ title, items }) => (
        <details>
          <summary>
            {title} {items.length > 1 && <span class="quiet">({items.length})</span>}
          </summary>
          <ul>
            {items.map(({ text, nextSteps = [] }) => (
              <li>
                <Timed text={capitalizeSentence(text)} />
                <Steps of={nextSteps} />
              </li>
            ))}
          </ul>
        </details>
      ))}
    </details>
  );
