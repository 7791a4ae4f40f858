import { SKEP } from '../model/commands.ts';
import { isSwarmWideHold } from '../model/hold.ts';
import type { ControllerFile, IndexFile, SourceFile } from '../model/status/fleet-status.ts';
import type { StatusFile } from '../model/status/status.ts';
import { isReleased, untimedMessageOf } from '../model/status/summary.ts';
import { controllerProblemBranches, directoryProblemBranches } from '../report/fleet-tree.ts';
import { describeLostQuorum } from '../report/lost-quorum.ts';
import type { Tone } from '../report/paint.ts';
import { rolloutOf, rolloutProgress } from '../report/rollout.ts';
import { bySeverity, plural } from '../report/words.ts';
import { badgeOfRow } from './badge.ts';
import { Counts, labelOfState, type State, stateOf } from './counts.tsx';
import { ActionLink, capitalizeSentence, HoldCard } from './hold-card.tsx';
import { Badge, Branches, Frame, Progress, type Viewer } from './parts.tsx';
import { PendingDeletion, PendingDeletionBadge } from './pending-deletion.tsx';
import type { SearchHit } from './search.ts';
import { shownHoldsOf } from './shown-holds.ts';
import { Time, Timed } from './time.tsx';

export type FleetRow = IndexFile['clusters'][number];

export interface FleetSnapshot {
  /** Worst first. */
  readonly rows: readonly FleetRow[];
  /** Recently deleted clusters, which only a search shows. */
  readonly deleted: readonly FleetRow[];
  readonly source: SourceFile | null;
  readonly controller: ControllerFile | null;
  /** The full statuses of the worst clusters. */
  readonly fullStatuses: readonly StatusFile[];
}

/** Healthy or changing clusters are listed up to this number, and collapsed into one line beyond it. */
const MAX_LISTED_CLUSTERS = 60;

export function toneOf(row: FleetRow): Tone {
  const { phase, troubles = [], staleSince, deletesAt } = row;
  if (deletesAt) return 'bad';
  const { tone } = badgeOfRow(row);
  // Otherwise a new cluster that is waiting for an operator would appear to be progressing.
  const appearsHealthy = tone === 'good' || phase === 'Pending';
  return appearsHealthy && (troubles.length > 0 || staleSince) ? 'warn' : tone;
}

/**
 * Sorts deletions first, swarm outages before node problems, and requested states such as a pause after other problems.
 */
export function worstFirst(rows: readonly FleetRow[]): readonly FleetRow[] {
  const isDeleting = ({ phase }: FleetRow): number => Number(phase === 'Deleting');
  const weight = ({ troubles = [] }: FleetRow): number =>
    troubles.some(isSwarmWideHold) ? 2 : Number(troubles.length > 0);
  return [...rows].sort(
    (a, b) => isDeleting(b) - isDeleting(a) || bySeverity(toneOf(a), toneOf(b)) || weight(b) - weight(a),
  );
}

/** The filter's matches in each matching cluster. Null if there is no filter. */
export type SearchHits = ReadonlyMap<string, readonly SearchHit[]> | null;

export interface FleetQuery {
  /** Shows only matching clusters. */
  readonly filter: string;
  /** Shows only clusters in this state. Null shows all. */
  readonly phase: State | null;
  /** Lists healthy clusters too, however many there are. */
  readonly all: boolean;
}

export const FleetPage = ({
  snapshot,
  hits,
  query,
  viewer,
}: {
  readonly snapshot: FleetSnapshot;
  readonly hits: SearchHits;
  readonly query: FleetQuery;
  readonly viewer: Viewer;
}) => {
  const matches = (row: FleetRow): boolean =>
    (query.phase === null || stateOf(row) === query.phase) && (hits?.has(row.name) ?? true);
  const rows = snapshot.rows.filter(matches);
  const isHealthy = (row: FleetRow) => ['good', 'dim'].includes(toneOf(row));
  const healthy = rows.filter(isHealthy);
  const inProgress = rows.filter((row) => toneOf(row) === 'busy');
  const collapseInProgress = inProgress.length > MAX_LISTED_CLUSTERS;
  // A pause was requested, so one line is enough.
  const paused = rows.filter(
    (row) => row.phase === 'Paused' && !row.deletesAt && !row.problem && !row.troubles?.length,
  );
  const expanded = rows.filter(
    (row) => !isHealthy(row) && !paused.includes(row) && !(collapseInProgress && inProgress.includes(row)),
  );
  const removed = query.filter === '' ? [] : snapshot.deleted.filter(matches);
  const released = removed.filter(isReleased);
  const deleted = removed.filter((row) => !isReleased(row));
  const showAll = query.all || query.phase !== null || query.filter !== '';
  return (
    <Frame
      title={titleOf(snapshot.rows)}
      depth={0}
      live
      filter={query.filter}
      phase={query.phase}
      here=""
      byToken={viewer.byToken}
    >
      <h1 class="hidden">Clusters</h1>
      <FleetProblems snapshot={snapshot} now={viewer.now} />
      <Counts rows={snapshot.rows} query={query} />
      {snapshot.rows.length === 0 && <EmptyFleet directory={snapshot.source?.directory} />}
      {snapshot.rows.length > 0 && rows.length + removed.length === 0 && (
        <p class="empty">
          {query.phase
            ? `No cluster has the status ${labelOfState(query.phase)}.`
            : `No cluster matches “${query.filter}” by name, label, node, service, image or state.`}{' '}
          <a href="./">Show all</a>
        </p>
      )}
      {expanded.map((row) => (
        <ClusterCard
          row={row}
          hits={hits?.get(row.name) ?? []}
          file={snapshot.fullStatuses.find(({ metadata }) => metadata.name === row.name)}
          viewer={viewer}
        />
      ))}
      {paused.length > 0 && <Paused rows={paused} snapshot={snapshot} hits={hits} viewer={viewer} />}
      {collapseInProgress && (
        <CollapsedGroup rows={inProgress} hits={hits} sign="◐" stateLabel="in progress" isListed={showAll} />
      )}
      {healthy.length > 0 && (
        <CollapsedGroup
          rows={healthy}
          hits={hits}
          sign="✓"
          stateLabel="ready"
          isListed={showAll || healthy.length <= MAX_LISTED_CLUSTERS}
        />
      )}
      {deleted.length > 0 && <CollapsedGroup rows={deleted} hits={null} sign="·" stateLabel="deleted" isListed />}
      {released.length > 0 && <CollapsedGroup rows={released} hits={null} sign="·" stateLabel="released" isListed />}
    </Frame>
  );
};

/** Problems with the controller or the specs directory. Omits those already shown with a cluster. */
export const FleetProblems = ({ snapshot, now }: { readonly snapshot: FleetSnapshot; readonly now: number }) => {
  const alreadyShown = new Set(snapshot.fullStatuses.flatMap(({ status }) => status.complaints));
  const source = snapshot.source && { ...snapshot.source, heldDeletions: [] };
  const problems = [
    ...controllerProblemBranches({ controller: snapshot.controller, clusters: snapshot.rows }, now),
    ...directoryProblemBranches({ source, unreadable: [] }, alreadyShown),
  ];
  if (problems.length === 0) return null;
  return (
    <section class="banner" aria-label="Fleet problems">
      <Branches of={problems} />
    </section>
  );
};

/** Summarizes the fleet's health for the tab title. */
function titleOf(rows: readonly FleetRow[]): string {
  const count = (tone: Tone) => rows.filter((row) => toneOf(row) === tone).length;
  const bad = count('bad');
  const warn = count('warn');
  return [...(bad > 0 ? [`✗ ${bad}`] : []), ...(warn > 0 ? [`! ${warn}`] : [])].join(' ');
}

const ClusterCard = ({
  row,
  hits,
  file,
  viewer,
}: {
  readonly row: FleetRow;
  readonly hits: readonly SearchHit[];
  readonly file: StatusFile | undefined;
  readonly viewer: Viewer;
}) => (
  <article class={`card ${toneOf(row)}`} id={`cluster-${row.name}`}>
    <div class="head">
      {row.deletesAt ? <PendingDeletionBadge /> : <Badge of={badgeOfRow(row)} />}
      <h2>
        <a href={`clusters/${row.name}`}>{row.name}</a>
      </h2>
      <span class="quiet">
        {row.ready} of {plural(row.declared, 'node')} ready{row.simulated && ', simulated'}
      </span>
    </div>
    {row.phase === 'Updating' && row.outdated ? (
      <Progress {...((file && rolloutOf(file.status)) ?? rolloutProgress(row.declared, row.outdated))} />
    ) : null}
    {row.staleSince && !row.troubles?.some(isSwarmWideHold) && (
      <p>
        skep has been unable to observe this cluster since <Time at={row.staleSince} />. This is its last known state.
      </p>
    )}
    {file && describeLostQuorum(file.status) !== null && <p>{describeLostQuorum(file.status)}</p>}
    {row.problem && !isProblemShownBelow(row, file) && <p>{capitalizeSentence(row.problem.message)}</p>}
    {row.deletesAt ? (
      <PendingDeletion name={row.name} at={row.deletesAt} why={untimedMessageOf(row)} viewer={viewer} />
    ) : file && shownHoldsOf(file.status).length > 0 ? (
      shownHoldsOf(file.status)
        .slice(0, 3)
        .map((hold) => <HoldCard name={row.name} hold={hold} viewer={viewer} isShort />)
    ) : row.phase === 'Updating' && row.outdated ? null : (
      <p>
        <Timed text={capitalizeSentence(untimedMessageOf(row))} />
      </p>
    )}
    {hits.length > 0 && (
      <p>
        <HitList of={hits} cluster={row.name} />
      </p>
    )}
  </article>
);

/** The message of a Ready cluster is its problem, unless a held stack takes the place of that message. */
const isProblemShownBelow = (row: FleetRow, file: StatusFile | undefined): boolean =>
  stateOf(row) === 'QuorumLost' ||
  (file && shownHoldsOf(file.status).length > 0 ? row.problem?.reason === 'StackHeld' : row.phase === 'Ready');

/** The number of search matches shown per cluster. */
const MAX_SHOWN_HITS = 3;

const HitList = ({ of, cluster }: { readonly of: readonly SearchHit[]; readonly cluster: string }) => (
  <span class="found">
    {of.slice(0, MAX_SHOWN_HITS).map(({ kind, text }, i) => (
      <>
        {i > 0 && ', '}
        {kind}{' '}
        <a href={`clusters/${cluster}${kind === 'label' ? '' : `?q=${encodeURIComponent(`${kind}:${text}`)}`}`}>
          {text}
        </a>
      </>
    ))}
    {of.length > MAX_SHOWN_HITS && ` and ${of.length - MAX_SHOWN_HITS} more`}
  </span>
);

/** One line per paused cluster, with its resume button. */
const Paused = ({
  rows,
  snapshot,
  hits,
  viewer,
}: {
  readonly rows: readonly FleetRow[];
  readonly snapshot: FleetSnapshot;
  readonly hits: SearchHits;
  readonly viewer: Viewer;
}) => (
  <section>
    <h2>
      <span aria-hidden="true">‖</span> {plural(rows.length, 'cluster')} paused
    </h2>
    <ul class="paused">
      {rows.map((row) => {
        const { name } = row;
        const file = snapshot.fullStatuses.find(({ metadata }) => metadata.name === name);
        const hold = file?.status.holds.find(({ reason }) => reason === 'Paused');
        return (
          <li id={`cluster-${name}`}>
            <a href={`clusters/${name}`}>{name}</a>
            <span class="quiet">
              <Timed text={capitalizeSentence(hold?.why ?? untimedMessageOf(row))} />{' '}
              <HitList of={hits?.get(name) ?? []} cluster={name} />
            </span>
            {viewer.mayAct && hold?.ask === 'resume' && <ActionLink name={name} kind="resume" />}
          </li>
        );
      })}
    </ul>
  </section>
);

interface CollapsedGroupProps {
  readonly rows: readonly FleetRow[];
  readonly hits: SearchHits;
  readonly sign: string;
  readonly stateLabel: string;
  readonly isListed: boolean;
}

/** Clusters without problems, at most one line each. */
const CollapsedGroup = ({ rows, hits, sign, stateLabel, isListed }: CollapsedGroupProps) => (
  <section class="well">
    <h2>
      <span aria-hidden="true">{sign}</span> {plural(rows.length, 'cluster')} {stateLabel}
      {!isListed && <a href="?all">Show all</a>}
    </h2>
    {isListed && (
      <ul>
        {rows.map(({ name, ready }) => (
          <li>
            <a href={`clusters/${name}`}>{name}</a> <span class="quiet">{plural(ready, 'node')}</span>
            {rows.length <= MAX_LISTED_CLUSTERS && hits?.get(name)?.length ? (
              <HitList of={hits.get(name) ?? []} cluster={name} />
            ) : null}
          </li>
        ))}
      </ul>
    )}
  </section>
);

const EmptyFleet = ({ directory }: { readonly directory: string | undefined }) => (
  <section class="empty">
    <h2>No clusters yet</h2>
    <p>
      Put a ClusterSpec into {directory ? <code>{directory}</code> : 'the specs directory'}, or run{' '}
      <code>{SKEP.upSimulated()}</code>
    </p>
  </section>
);
