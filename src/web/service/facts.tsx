import type { Child } from 'hono/jsx';
import { formatByteSize } from '../../model/bytes.ts';
import { describeImage, shortCommit } from '../../model/image-names.ts';
import { routeNameOf, routeUrlOf } from '../../model/sites/route.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { ServiceDetails } from '../../operations/services/details.ts';
import { isSameImage } from '../../report/services.ts';
import { styleOfJob } from '../../report/words.ts';
import { backupStateOf, RestoreTest } from '../cluster/data-tables.tsx';
import { withShortImages } from '../cluster/deployments.tsx';
import { EndpointList } from '../endpoints.tsx';
import { capitalizeSentence } from '../hold-card.tsx';
import { State } from '../table.tsx';
import { Relative, Timed } from '../time.tsx';

interface FactsProps {
  readonly details: ServiceDetails;
  readonly status: ClusterStatus;
  readonly now: number;
}

/** The image, the last change, the endpoints and the data of a service. */
export const Facts = (props: FactsProps) => (
  <div class="facts" id="facts">
    <Images {...props} />
    <LastChange {...props} />
    <Network {...props} />
    <Data {...props} />
    <Schedule {...props} />
  </div>
);

const Fact = ({ title, children }: { readonly title: string; readonly children?: Child }) => (
  <section>
    <h2>{title}</h2>
    {children}
  </section>
);

/** Without a response from the swarm, an empty list means nothing. */
const None = ({ details }: Pick<FactsProps, 'details'>) => (
  <p class="quiet">{details.unavailable === null && details.health !== 'Missing' ? 'None' : 'Unknown'}</p>
);

const Images = ({ details: { image, unavailable }, status: { imageLabels } }: FactsProps) => {
  const { declared, deployed, digest, running } = image;
  const toneOf = (other: string) => (declared === null || isSameImage(other, declared) ? undefined : 'warn');
  return (
    <Fact title="Image">
      <dl>
        <dt>Declared</dt>
        <dd>
          {declared !== null ? describeImage(declared, imageLabels) : <span class="quiet">not in a managed stack</span>}
        </dd>
        {deployed !== null && !running.includes(deployed) && (declared === null || toneOf(deployed)) && (
          <>
            <dt>Deployed</dt>
            <dd class={toneOf(deployed)}>{describeImage(deployed, imageLabels)}</dd>
          </>
        )}
        <dt>Running</dt>
        {running.map((other) => (
          <dd class={toneOf(other)}>{describeImage(other, imageLabels)}</dd>
        ))}
        {running.length === 0 && <dd class="quiet">{unavailable === null ? 'no task is running' : 'unknown'}</dd>}
        {digest && (
          <>
            <dt>Digest</dt>
            <dd title={digest}>{digest.slice(0, 'sha256:'.length + 12)}</dd>
          </>
        )}
      </dl>
    </Fact>
  );
};

const LastChange = ({ details: { change }, now }: FactsProps) => (
  <Fact title="Last change">
    {change ? (
      <>
        {change.subject && (
          <p>
            <b>{change.subject}</b>
          </p>
        )}
        <p>{capitalizeSentence(`${withShortImages(change.summary)} `)}</p>
        <p class="quiet">
          {change.commit ? <code>{shortCommit({ ...change, commit: change.commit })}</code> : 'Not from a commit'}{' '}
          {change.author} · <Relative at={change.at} now={now} />
        </p>
      </>
    ) : (
      <p class="quiet">No change is recorded for this version of the service.</p>
    )}
  </Fact>
);

const Network = ({ details, status }: FactsProps) => {
  const { ports, endpoints } = details;
  const routes = status.routes?.filter(({ service }) => service === details.name) ?? [];
  return (
    <Fact title="Endpoints">
      {routes.map((route) => (
        <p>
          <a href={routeUrlOf(route)} rel="noreferrer">
            {routeNameOf(route)}
          </a>
        </p>
      ))}
      {ports.map(({ published, target, protocol, mode }) => (
        <p>
          <b>{published}</b> → {target}/{protocol} <span class="quiet">{mode}</span>
        </p>
      ))}
      {endpoints.length > 0 && <EndpointList endpoints={endpoints} status={status} />}
      {routes.length + ports.length + endpoints.length === 0 && <None details={details} />}
    </Fact>
  );
};

const Data = ({ details, now }: FactsProps) => {
  const { mounts, backup } = details;
  return (
    <Fact title="Volumes and backups">
      {mounts.map(({ type, source, target, isReadOnly }) => (
        <p>
          <b>{source ?? type}</b>{' '}
          <span class="quiet">
            at {target}
            {isReadOnly && ', read-only'}
          </span>
        </p>
      ))}
      {mounts.length === 0 && !backup && <None details={details} />}
      {!backup && mounts.some(({ type, isReadOnly }) => type === 'volume' && !isReadOnly) && (
        <p class="quiet">Not backed up by skep</p>
      )}
      {backup && (
        <>
          <p>
            <State {...backupStateOf(backup)} />{' '}
            {backup.lastGoodAt && (
              <>
                {formatByteSize(backup.bytes ?? 0)}, <Relative at={backup.lastGoodAt} now={now} />
              </>
            )}
          </p>
          <p class="quiet">
            Restore test: <RestoreTest backup={backup} now={now} />
          </p>
          {backup.because && (
            <p class="quiet">
              <Timed text={capitalizeSentence(backup.because)} />
            </p>
          )}
        </>
      )}
    </Fact>
  );
};

const Schedule = ({ details: { job }, now }: FactsProps) =>
  job && (
    <Fact title="Schedule">
      <p>
        <State {...styleOfJob(job.state)} label={job.state} /> <code>{job.schedule}</code>
      </p>
      {job.nextAt && (
        <p class="quiet">
          Next run <Relative at={job.nextAt} now={now} />
        </p>
      )}
      {job.because && (
        <p class="quiet">
          <Timed text={capitalizeSentence(job.because)} />
        </p>
      )}
    </Fact>
  );
