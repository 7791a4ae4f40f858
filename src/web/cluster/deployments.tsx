import { shortCommit } from '../../model/image-names.ts';
import { rollbackRequestOf } from '../../model/stack.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { ReportedDeployment } from '../../model/status/trends.ts';
import { withdrawnServicesOf } from '../../model/status/withdrawn-services.ts';
import { canRollBack, type StackStatus } from '../../report/releases.ts';
import { formatDuration } from '../backup-charts.tsx';
import { actionPath, capitalizeSentence } from '../hold-card.tsx';
import { Panel, type StateProps, toWords } from '../table.tsx';
import { Relative, Timed } from '../time.tsx';
import type { FailedRelease } from './findings.ts';

const DEPLOYMENT_STYLE: Readonly<Record<ReportedDeployment['result'], Omit<StateProps, 'label'>>> = {
  Deploying: { sign: '◐', tone: 'busy' },
  Succeeded: { sign: '✓', tone: 'good' },
  Failed: { sign: '✗', tone: 'bad' },
  RolledBack: { sign: '✗', tone: 'bad' },
  Unknown: { sign: '?', tone: 'dim' },
  Superseded: { sign: '·', tone: 'dim' },
};

/** The stored result does not tell a hold from a failure, or a withdrawal from a rollback. */
export function shownResultOf(deployment: ReportedDeployment, stacks: readonly StackStatus[] = []): StateProps {
  const { result, isHeld } = deployment;
  const stack = stacks.find(({ name, hash }) => name === deployment.stack && hash === deployment.hash);
  if (isHeld && (stack?.state === 'Deploying' || stack?.state === 'Waiting'))
    return { ...DEPLOYMENT_STYLE.Deploying, label: 'Deploying' };
  if (isHeld) return { sign: '!', tone: 'warn', label: 'Held' };
  // The history does not record whether all services returned, but a failure is true in either case.
  const mayBeWithdrawn = stack
    ? withdrawnServicesOf(stack).length > 0
    : deployment.services?.some(({ failure }) => failure);
  return {
    ...(DEPLOYMENT_STYLE[result] ?? { sign: '?', tone: 'warn' }),
    label: result === 'RolledBack' && mayBeWithdrawn ? 'Failed' : toWords(result),
  };
}

/** `image acme/web:1 → acme/web:2` becomes `image web:1 → 2`. */
export const withShortImages = (summary: string): string =>
  summary.replace(/(?<= )((?:\S+\/)?([^\s/]+))(:[^\s:/]+ → )\1:(?=[^\s:/]+(\s|$))/g, '$2$3');

interface RollbackLinkProps {
  readonly cluster: string;
  readonly stack: StackStatus;
  /** If omitted, a plain link for a row that names the stack. */
  readonly style?: 'button' | 'button main';
}

/** Links to the confirmation page, if the stack has a deployment to return to. */
export const RollbackLink = ({ cluster, stack, style }: RollbackLinkProps) =>
  canRollBack(stack) ? (
    <a class={style} href={actionPath(cluster, 'rollback', rollbackRequestOf(stack))}>
      Roll back{style ? ` ${stack.name}` : <span class="hidden"> {stack.name}</span>}…
    </a>
  ) : null;

const MAX_OPEN_DEPLOYMENTS = 5;

interface DeploymentsProps {
  /** Newest first. */
  readonly deployments: readonly ReportedDeployment[];
  readonly stacks: ClusterStatus['stacks'];
  /** The releases that have a card on this page, which gives their cause. */
  readonly explained: readonly FailedRelease[];
  readonly now: number;
}

export const Deployments = ({ deployments, ...shared }: DeploymentsProps) => {
  if (deployments.length === 0) return null;
  const older = deployments.slice(MAX_OPEN_DEPLOYMENTS);
  return (
    <Panel id="deployments" title="Deployments">
      <Timeline deployments={deployments.slice(0, MAX_OPEN_DEPLOYMENTS)} {...shared} />
      {older.length > 0 && (
        <details class="more">
          <summary>{older.length} older</summary>
          <Timeline deployments={older} {...shared} />
        </details>
      )}
    </Panel>
  );
};

const Timeline = ({ deployments, stacks, explained, now }: DeploymentsProps) => (
  <ol class="timeline">
    {deployments.map((deployment) => {
      const { stack, startedAt, endedAt, result, summary, message, cause = message, isHeld } = deployment;
      const { commit, author, subject, isDirty, releasedBy } = deployment;
      const { sign, tone, label } = shownResultOf(deployment, stacks);
      const isExplained = explained.some(
        (card) => card.stack.name === stack && card.deployment.startedAt === startedAt,
      );
      const duration = formatDuration((endedAt ? Date.parse(endedAt) : now) - Date.parse(startedAt));
      return (
        <li>
          <span class={`state ${tone}`} aria-hidden="true">
            <span>{sign}</span>
          </span>
          <div>
            <b>{subject ?? `Stack ${stack}`}</b>
            <p class="quiet">
              <span class={tone}>{label}</span>{' '}
              {!isHeld && `${result === 'Succeeded' ? 'in' : result === 'Deploying' ? 'for' : 'after'} ${duration}`} ·{' '}
              <Relative at={startedAt} now={now} />
            </p>
            {commit && (
              <p class="quiet">
                <code>{shortCommit({ commit, isDirty })}</code> {author} · {stack}
                {releasedBy && ` · released by ${releasedBy}`}
              </p>
            )}
            <p class="quiet clamped" title={summary}>
              <Timed text={capitalizeSentence(withShortImages(summary))} />
            </p>
            {cause && !isExplained && (
              <p class="quiet clamped" title={cause}>
                <Timed text={capitalizeSentence(cause)} />
              </p>
            )}
          </div>
        </li>
      );
    })}
  </ol>
);
