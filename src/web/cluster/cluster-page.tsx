import type { Child } from 'hono/jsx';
import { costText } from '../../model/prices.ts';
import { headlineProblemOf } from '../../model/status/health.ts';
import type { ClusterStatus, StatusFile } from '../../model/status/status.ts';
import { untimedMessageOf, untimedSummaryOf } from '../../model/status/summary.ts';
import { moveBranches, nodesReady } from '../../report/cluster-branch.ts';
import { describeLostQuorum, describeServiceImpact } from '../../report/lost-quorum.ts';
import { isRolloutProgressing } from '../../report/rollout.ts';
import { serviceRowsOf } from '../../report/services.ts';
import { type ActionKind, otherActions } from '../actions.ts';
import { badgeOfStatus } from '../badge.ts';
import type { LoggedEvent } from '../dependencies.ts';
import { EndpointList } from '../endpoints.tsx';
import { ActionLink, capitalizeSentence, HoldCard } from '../hold-card.tsx';
import { Steps } from '../next-steps.tsx';
import { Badge, Branches, Frame, NoControllerBanner, type Viewer } from '../parts.tsx';
import { PendingDeletion, PendingDeletionBadge } from '../pending-deletion.tsx';
import { type ShownHold, shownHoldsOf } from '../shown-holds.ts';
import { Panel } from '../table.tsx';
import { Timed } from '../time.tsx';
import { ActivityPanels } from './activity.tsx';
import { CloudFormationStacks } from './cloudformation.tsx';
import { Backups, Jobs } from './data-tables.tsx';
import { Deployments } from './deployments.tsx';
import { ProblemsAndReleases } from './failed-release.tsx';
import { adviceOf, failedReleasesOf, problemItemsOf } from './findings.ts';
import { Nodes } from './nodes.tsx';
import { Advice } from './problems.tsx';
import { NextSteps, RolloutProgress } from './progress.tsx';
import { Services, Stacks } from './service-tables.tsx';
import { Sites } from './sites.tsx';
import { Summary } from './summary.tsx';
import { TaskCharts } from './task-charts.tsx';
import { Volumes } from './volumes.tsx';

export interface ClusterProps {
  readonly file: StatusFile;
  readonly events: readonly LoggedEvent[];
  readonly viewer: Viewer;
  /** Shows only matching services and nodes. Empty shows everything. */
  readonly filter: string;
  /** Lists all services, however many there are. */
  readonly showsAllServices: boolean;
  /** True if a submitted request is still queued. */
  readonly isRequestPending: boolean;
  /** A controller is running. */
  readonly alive: boolean;
  /** The time up to which a controller was running, in ms since the epoch. */
  readonly observedUntil: number;
  /** Set if this is the only cluster, whose page is then the home page. `above` holds the fleet-wide content. */
  readonly first?: { readonly above: Child };
}

export const ClusterPage = (props: ClusterProps) => {
  const { file, events, viewer, filter, showsAllServices, isRequestPending, alive, observedUntil, first } = props;
  const { metadata, status } = file;
  const { name } = metadata;
  const { now } = viewer;
  const here = first ? '' : `clusters/${name}`;
  const badge = badgeOfStatus(status);
  const tabSign = badge.tone === 'bad' || badge.tone === 'warn' ? `${badge.sign} ` : '';
  const rows = serviceRowsOf(status);
  const problems = problemItemsOf(status, rows);
  const holds = shownHoldsOf(status);
  const failedReleases = failedReleasesOf(status);
  const isFailing = failedReleases.length > 0 || problems.some(({ state }) => state.tone === 'bad');
  // A rebalance restarts services, so it must not be the first button above a failure.
  const isOffered = (kind: ActionKind): boolean => kind !== 'rebalance' || (!isFailing && holds.length === 0);
  const actions = viewer.mayAct ? otherActions(status).filter(isOffered) : [];
  // A held stack keeps running as it is, so a failure comes first.
  const laterHolds = isFailing && filter === '' ? holds.filter(({ reason }) => reason === 'StackHeld') : [];
  const cardOf = (hold: ShownHold) => <HoldCard name={name} hold={hold} viewer={viewer} />;
  const services = <Services file={file} rows={rows} filter={filter} showsAll={showsAllServices} now={now} />;
  return (
    <Frame
      title={status.deletesAt ? `✗ ${name} will be deleted` : `${tabSign}${name} ${badge.label}`}
      depth={first ? 0 : 1}
      live
      filter={filter}
      filters="services and nodes"
      here={here}
      byToken={viewer.byToken}
    >
      {first ? (
        first.above
      ) : (
        <nav class="path">
          <a href="./">All clusters</a>
        </nav>
      )}
      <div class="title">
        <h1>{name}</h1>
        {status.deletesAt ? <PendingDeletionBadge /> : <Badge of={badge} />}
        <span class="quiet">
          {nodesReady(status)}
          {status.provider && `, ${status.provider}`}
          {status.cost && `, ${costText(status.cost)}`}
        </span>
        {actions.length > 0 && (
          <div class="acts">
            {actions.map((kind) => (
              <ActionLink name={name} kind={kind} {...(kind === 'rebalance' && { isRare: true })} />
            ))}
          </div>
        )}
      </div>
      <Labels of={metadata.labels ?? {}} />
      {!alive && <NoControllerBanner />}
      {isRequestPending && (
        <p class="banner busy" role="status">
          Request sent.
        </p>
      )}
      <Headline status={status} hasProblems={problems.length + holds.length + failedReleases.length > 0} />
      {status.deletesAt && (
        <PendingDeletion name={name} at={status.deletesAt} why={untimedMessageOf(status)} viewer={viewer} />
      )}
      {holds.filter((hold) => !laterHolds.includes(hold)).map(cardOf)}
      {filter !== '' ? (
        <>
          {services}
          <Nodes file={file} filter={filter} />
        </>
      ) : (
        <>
          <ProblemsAndReleases
            cluster={name}
            releases={failedReleases}
            mayAct={viewer.mayAct}
            {...{ status, problems, now }}
          />
          {laterHolds.map(cardOf)}
          <RolloutProgress status={status} />
          <NextSteps status={status} />
          {status.move && (
            <section>
              <h2>Moves</h2>
              <Branches of={moveBranches(status)} />
            </section>
          )}
          <Summary status={status} rows={rows} here={here} now={now} />
          <Advice groups={adviceOf(status)} />
          <div class="columns" id="columns">
            <div>
              <Stacks file={file} explained={failedReleases} now={now} />
              <TaskCharts samples={status.taskHistory?.samples ?? []} now={now} observedUntil={observedUntil} />
              {services}
              <Sites cluster={name} status={status} />
              <Nodes file={file} filter="" />
              <CloudFormationStacks file={file} now={now} />
              <Volumes file={file} now={now} />
              <Backups file={file} now={now} />
              <Jobs file={file} now={now} />
            </div>
            <div>
              <Deployments
                stacks={status.stacks}
                deployments={status.deployments ?? []}
                explained={failedReleases}
                now={now}
              />
              {status.endpoints.length > 0 && (
                <Panel id="endpoints" title="Endpoints">
                  <EndpointList endpoints={status.endpoints} status={status} />
                </Panel>
              )}
              <ActivityPanels cluster={name} status={status} events={events} now={now} />
            </div>
          </div>
        </>
      )}
    </Frame>
  );
};

/** A sentence that names more is harder to read than the list of problems. */
const MAX_NAMED_SERVICES = 2;

/** The impact on services, then what skep is doing, unless a hold, a rollout or the list of problems says the same. */
const Headline = ({ status, hasProblems }: { readonly status: ClusterStatus; readonly hasProblems: boolean }) => {
  // The Ready phase covers only nodes.
  const isBrief = status.phase === 'Ready' && status.servicesBelowStrength.length <= MAX_NAMED_SERVICES;
  // The hold of a maintenance window says nothing about a missing node.
  const masked =
    status.apartFromWindow?.phase === 'Degraded' ? capitalizeSentence(status.apartFromWindow.because) : null;
  const lead = describeLostQuorum(status) ?? (isBrief ? describeServiceImpact(status) : masked);
  const isListed = status.phase === 'Ready' && hasProblems;
  const isSaidElsewhere = status.holds.length > 0 || status.deletesAt || isRolloutProgressing(status);
  const isProblem = status.phase === 'Ready' && headlineProblemOf(status) !== undefined;
  return (
    <>
      {lead !== null && <p class="lead">{lead}</p>}
      {lead === null && !isListed && !isSaidElsewhere && (
        <>
          <p class={isProblem ? 'lead' : 'because'}>
            <Timed text={capitalizeSentence(status.cause ?? untimedSummaryOf(status))} />
          </p>
          <Steps of={status.nextSteps ?? []} />
        </>
      )}
    </>
  );
};

/** Each label links to all clusters that have it. */
const Labels = ({ of }: { readonly of: Readonly<Record<string, string>> }) => {
  const labels = Object.entries(of).map(([key, value]) => `${key}=${value}`);
  if (labels.length === 0) return null;
  return (
    <ul class="labels" aria-label="Labels">
      {labels.map((label) => (
        <li>
          <a href={`./?q=${encodeURIComponent(`label:${label}`)}`}>{label}</a>
        </li>
      ))}
    </ul>
  );
};
