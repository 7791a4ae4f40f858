import { shortCommit } from '../../model/image-names.ts';
import { refusalOf, risksOf } from '../../model/rollback-risks.ts';
import { failedServicesOf } from '../../model/status/failed-release.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { withdrawnServicesOf } from '../../model/status/withdrawn-services.ts';
import { canRollBack, needsRollback } from '../../report/releases.ts';
import { stackRetryOf } from '../actions.ts';
import { ActionLink, asFullSentence, capitalizeSentence } from '../hold-card.tsx';
import { Steps } from '../next-steps.tsx';
import { servicePath } from '../table.tsx';
import { Timed } from '../time.tsx';
import { RollbackLink, withShortImages } from './deployments.tsx';
import type { FailedRelease, ProblemItem } from './findings.ts';
import { Problems } from './problems.tsx';

interface FailedReleaseProps extends FailedRelease {
  readonly cluster: string;
  readonly status: ClusterStatus;
  readonly mayAct: boolean;
}

/** Why a release failed, what it changed, and what to do. Log lines are only on the pages of its services. */
const FailedReleaseCard = ({ cluster, status, stack, deployment, hasOutage, mayAct }: FailedReleaseProps) => {
  const { name, because, cause = because, details = [], nextSteps = [], rollbackTargets: [target] = [] } = stack;
  const { commit, isDirty, subject, author, summary } = deployment;
  const withdrawn = withdrawnServicesOf(stack);
  const failed = new Set([...withdrawn, ...failedServicesOf(stack, status.deployments)]);
  const wouldRollBack = needsRollback(stack) && canRollBack(stack);
  const refusal = wouldRollBack && target && refusalOf(target);
  const offersRollback = wouldRollBack && !refusal;
  // After a withdrawal the previous version serves, so a rollback is urgent only if another service fails.
  const isUrgent = hasOutage || withdrawn.length === 0 || stack.running < stack.declared;
  const rollback = offersRollback && (
    <RollbackLink cluster={cluster} stack={stack} style={isUrgent ? 'button main' : 'button'} />
  );
  const change = stackRetryOf(status, stack);
  const retry = change && <ActionLink name={cluster} kind="retry" change={change} />;
  return (
    <section class="panel release is-bad" id={`release-${name}`}>
      <div class="panel-head">
        <h2>The release of {name} failed</h2>
      </div>
      <div class="body">
        <p>
          <b>
            <Timed text={asFullSentence(cause)} />
          </b>{' '}
          <Timed text={details.map(asFullSentence).join(' ')} />
        </p>
        <p class="quiet">
          {commit && (
            <>
              <code>{shortCommit({ commit, isDirty })}</code> {subject && `“${subject}”`} {author && `by ${author}`} ·{' '}
            </>
          )}
          {capitalizeSentence(withShortImages(summary))}
        </p>
        {[...failed]
          .filter((service) => status.services?.some((one) => one.name === service) ?? true)
          .map((service) => (
            <p>
              <a href={servicePath(cluster, service)}>See why {service} failed, with its last log lines</a>
            </p>
          ))}
        {offersRollback && target && risksOf(target).map((risk) => <p class="warn">Risk of a rollback: {risk}.</p>)}
        {mayAct && (retry || rollback) && <div class="acts">{isUrgent ? [rollback, retry] : [retry, rollback]}</div>}
        <Steps of={nextSteps} />
      </div>
    </section>
  );
};

interface ProblemsAndReleasesProps extends Omit<FailedReleaseProps, keyof FailedRelease> {
  readonly problems: readonly ProblemItem[];
  readonly releases: readonly FailedRelease[];
  readonly now: number;
}

/** The releases that have caused an outage, then the problems, and then the other failed releases. */
export const ProblemsAndReleases = ({ problems, releases, now, ...shared }: ProblemsAndReleasesProps) => {
  const cardOf = (release: FailedRelease) => <FailedReleaseCard {...release} {...shared} />;
  return (
    <>
      {releases.filter(({ hasOutage }) => hasOutage).map(cardOf)}
      <Problems cluster={shared.cluster} problems={problems} now={now} />
      {releases.filter(({ hasOutage }) => !hasOutage).map(cardOf)}
    </>
  );
};
