import { shortCommit } from '../../model/image-names.ts';
import { refusalOf, risksOf } from '../../model/rollback-risks.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { withdrawnServicesOf } from '../../model/status/withdrawn-services.ts';
import { canRollBack, needsRollback } from '../../report/releases.ts';
import { stackRetryOf } from '../actions.ts';
import { ActionLink, asFullSentence, capitalizeSentence } from '../hold-card.tsx';
import { Steps } from '../next-steps.tsx';
import { servicePath } from '../table.tsx';
import { Timed } from '../time.tsx';
import { RollbackLink, withShortImages } from './deployments.tsx';
import type { FailedRelease } from './findings.ts';

interface FailedReleaseProps extends FailedRelease {
  readonly cluster: string;
  readonly status: ClusterStatus;
  readonly mayAct: boolean;
}

/** Why a release failed, what it changed, and what to do. Log lines are only on the pages of its services. */
export const FailedReleaseCard = ({ cluster, status, stack, deployment, mayAct }: FailedReleaseProps) => {
  const { name, because, cause = because, details = [], nextSteps = [], rollbackTargets: [target] = [] } = stack;
  const { commit, isDirty, subject, author, summary, services = [] } = deployment;
  const withdrawn = withdrawnServicesOf(stack);
  const failed = new Set([...withdrawn, ...services.flatMap((service) => (service.failure ? service.name : []))]);
  const wouldRollBack = needsRollback(stack) && canRollBack(stack);
  const refusal = wouldRollBack && target && refusalOf(target);
  const offersRollback = wouldRollBack && !refusal;
  // After a withdrawal the previous version serves, so a rollback is urgent only if another service fails.
  const isUrgent = withdrawn.length === 0 || stack.running < stack.declared;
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
        {[...failed].map((service) => (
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
