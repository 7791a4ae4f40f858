import { shortCommit } from '../../model/image-names.ts';
import { rollbackRequestOf } from '../../model/stack.ts';
import type { ReportedDeployment } from '../../model/status/trends.ts';
import { canRollBack, type StackStatus } from '../../report/releases.ts';
import { formatDuration } from '../backup-charts.tsx';
import { actionPath, capitalizeSentence } from '../hold-card.tsx';
import { Panel, type StateProps, toWords } from '../table.tsx';
import { Relative, Timed } from '../time.tsx';

export const DEPLOYMENT_STYLE: Readonly<Record<ReportedDeployment['result'], Omit<StateProps, 'label'>>> = {
  Deploying: { sign: '◐', tone: 'busy' },
  Succeeded: { sign: '✓', tone: 'good' },
  Failed: { sign: '✗', tone: 'bad' },
  RolledBack: { sign: '✗', tone: 'bad' },
  Unknown: { sign: '?', tone: 'dim' },
  Superseded: { sign: '·', tone: 'dim' },
};

/** `image acme/web:1 → acme/web:2` becomes `image web:1 → 2`. */
export const withShortImages = (summary: string): string =>
  summary.replace(/(?<= )((?:\S+\/)?([^\s/]+))(:[^\s:/]+ → )\1:(?=[^\s:/]+(\s|$))/g, '$2$3');

interface RollbackLinkProps {
  readonly cluster: string;
  readonly stack: StackStatus;
  readonly isMain?: boolean;
}

/** Links to the confirmation page, if the stack has a deployment to return to. */
export const RollbackLink = ({ cluster, stack, isMain = false }: RollbackLinkProps) =>
  canRollBack(stack) ? (
    <a class={isMain ? 'button main' : undefined} href={actionPath(cluster, 'rollback', rollbackRequestOf(stack))}>
      Roll back{isMain ? ` ${stack.name}` : <span class="hidden"> {stack.name}</span>}…
    </a>
  ) : null;

const MAX_OPEN_DEPLOYMENTS = 5;

interface DeploymentsProps {
  /** Newest first. */
  readonly deployments: readonly ReportedDeployment[];
  readonly now: number;
}

export const Deployments = ({ deployments, now }: DeploymentsProps) => {
  if (deployments.length === 0) return null;
  const older = deployments.slice(MAX_OPEN_DEPLOYMENTS);
  return (
    <Panel id="deployments" title="Deployments">
      <Timeline deployments={deployments.slice(0, MAX_OPEN_DEPLOYMENTS)} now={now} />
      {older.length > 0 && (
        <details class="more">
          <summary>{older.length} older</summary>
          <Timeline deployments={older} now={now} />
        </details>
      )}
    </Panel>
  );
};

const Timeline = ({ deployments, now }: DeploymentsProps) => (
  <ol class="timeline">
    {deployments.map(
      ({ stack, startedAt, endedAt, result, summary, message, commit, author, subject, isDirty, releasedBy }) => {
        const { sign, tone } = DEPLOYMENT_STYLE[result] ?? { sign: '?', tone: 'warn' };
        const duration = formatDuration((endedAt ? Date.parse(endedAt) : now) - Date.parse(startedAt));
        return (
          <li>
            <span class={`state ${tone}`} aria-hidden="true">
              <span>{sign}</span>
            </span>
            <div>
              <b>{subject ?? `Stack ${stack}`}</b>
              <p class="quiet">
                <span class={tone}>{toWords(result)}</span>{' '}
                {result === 'Succeeded' ? 'in' : result === 'Deploying' ? 'for' : 'after'} {duration} ·{' '}
                <Relative at={startedAt} now={now} />
              </p>
              {commit && (
                <p class="quiet">
                  <code>{shortCommit({ commit, isDirty })}</code> {author} · {stack}
                  {releasedBy && ` · released by ${releasedBy}`}
                </p>
              )}
              <p class="quiet clamped" title={message ?? summary}>
                <Timed text={capitalizeSentence(message ?? withShortImages(summary))} />
              </p>
            </div>
          </li>
        );
      },
    )}
  </ol>
);
