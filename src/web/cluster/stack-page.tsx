import { sentenceOf } from '../../model/diagnosis.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { describeLostQuorum } from '../../report/lost-quorum.ts';
import { serviceRowsOf } from '../../report/services.ts';
import { narrowToStack } from '../../report/stack-parts.ts';
import type { ShownStack } from '../../report/stacks.ts';
import { capitalizeSentence, HoldCard } from '../hold-card.tsx';
import { Badge, Frame, NoControllerBanner, type Viewer } from '../parts.tsx';
import { shownHoldsOf } from '../shown-holds.ts';
import { stackPath, toWords } from '../table.tsx';
import { Relative, Timed } from '../time.tsx';
import { Backups, Jobs } from './data-tables.tsx';
import { Deployments, RollbackLink } from './deployments.tsx';
import { ProblemsAndReleases } from './failed-release.tsx';
import { adviceOf, failedReleasesOf, problemItemsOf } from './findings.ts';
import { Advice } from './problems.tsx';
import { Services, stackStateOf } from './service-tables.tsx';
import { Sites } from './sites.tsx';
import { Volumes } from './volumes.tsx';

interface StackProps {
  readonly file: StatusFile;
  readonly stack: ShownStack;
  readonly viewer: Viewer;
  /** A controller is running. */
  readonly alive: boolean;
}

/** One application: the sections of the cluster's page, with only what belongs to this stack. */
export const StackPage = ({ file: { status, ...rest }, stack, viewer, alive }: StackProps) => {
  const cluster = rest.metadata.name;
  const { name, because, cause = because, details, commit, since } = stack;
  const { now, mayAct, byToken } = viewer;
  const own = { ...rest, status: narrowToStack(status, name) };
  const allRows = serviceRowsOf(status);
  const problems = problemItemsOf(status, allRows, name);
  const releases = failedReleasesOf(status).filter((release) => release.stack.name === name);
  const [failed] = releases;
  // A pause stops the releases of every stack.
  const holds = shownHoldsOf(own.status).filter(({ reason }) => reason === 'StackHeld' || reason === 'Paused');
  const state = stackStateOf(stack);
  const label = toWords(state.label);
  const lostQuorum = describeLostQuorum(status);
  return (
    <Frame title={`${name} ${label} · ${cluster}`} depth={3} live here={stackPath(cluster, name)} byToken={byToken}>
      <nav class="path">
        <a href={`clusters/${cluster}`}>{cluster}</a>
      </nav>
      <div class="title">
        <h1>{name}</h1>
        <Badge of={{ ...state, label, code: state.label }} />
        <span class="quiet">
          changed <Relative at={since} now={now} />
          {commit && (
            <>
              , commit <code>{commit.slice(0, 8)}</code>
            </>
          )}
        </span>
        {mayAct && !failed && (
          <div class="acts">
            <RollbackLink cluster={cluster} stack={stack} style="button" />
          </div>
        )}
      </div>
      {!alive && <NoControllerBanner />}
      {lostQuorum !== null && <p class="lead">{lostQuorum}</p>}
      {!failed && stack.state !== 'Held' && (
        <p class="because">
          <Timed text={capitalizeSentence(sentenceOf({ cause, details }))} />
        </p>
      )}
      <ProblemsAndReleases {...{ releases, cluster, status, problems, mayAct, now }} />
      {holds.map((hold) => (
        <HoldCard name={cluster} hold={hold} viewer={viewer} />
      ))}
      <Advice groups={adviceOf(status, name)} />
      <div class="columns" id="columns">
        <div>
          <Sites cluster={cluster} status={own.status} />
          <Services file={own} rows={allRows.filter((row) => row.stack === name)} filter="" showsAll now={now} />
          <Volumes file={own} now={now} />
          <Backups file={own} now={now} />
          <Jobs file={own} now={now} />
        </div>
        <div>
          <Deployments
            stacks={status.stacks}
            deployments={own.status.deployments ?? []}
            explained={releases}
            now={now}
          />
        </div>
      </div>
    </Frame>
  );
};
