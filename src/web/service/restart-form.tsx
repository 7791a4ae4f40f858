import type { ServiceDetails } from '../../operations/services/details.ts';
import { asFullSentence } from '../hold-card.tsx';
import { Frame } from '../parts.tsx';
import { servicePath } from '../table.tsx';
import { Relative } from '../time.tsx';
import type { RequestedRestart } from './restarts.ts';

/** The CSRF token, and the request ID that deduplicates a double submission. */
export interface RestartFormFields {
  readonly key: string;
  readonly id: string;
}

interface RestartButtonProps {
  readonly cluster: string;
  readonly details: ServiceDetails;
  readonly form: RestartFormFields;
}

/** Opens a confirmation in place, or the reason why the service cannot be restarted. Needs no script. */
export const RestartButton = ({
  cluster,
  details: { name, restartRefusal, restartProtectsData },
  form,
}: RestartButtonProps) => (
  <details class="acts confirm" id="restart">
    <summary class={restartRefusal === null ? 'button' : 'button rare'}>Restart…</summary>
    {restartRefusal === null ? (
      <form method="post" action={`${servicePath(cluster, name)}/restart`}>
        <input type="hidden" name="key" value={form.key} />
        {/* A field named `id` would shadow the form's ID, which the page's refresh reads. */}
        <input type="hidden" name="request" value={form.id} />
        <p>
          Docker replaces every task of <b>{name}</b>, following the service's update policy.
          {restartProtectsData && ' A task with local data stays on its node, and stops before its replacement starts.'}
        </p>
        <button type="submit" class="main">
          Restart {name}
        </button>
      </form>
    ) : (
      <div>
        <b>This service cannot be restarted now.</b>
        <p>{asFullSentence(restartRefusal)}</p>
      </div>
    )}
  </details>
);

const RESULTS = {
  Running: ['busy', 'Restarting'],
  Succeeded: ['good', 'Restarted'],
  Failed: ['bad', 'The restart failed'],
  Unknown: ['warn', 'The restart was not confirmed'],
} as const;

export const RestartResult = ({ restart, now }: { readonly restart: RequestedRestart; readonly now: number }) => {
  const [tone, title] = RESULTS[restart.state];
  return (
    <p class={`banner ${tone}`} id="restart-result">
      <span role="status">
        <b>{title}:</b> {restart.message}.
      </span>{' '}
      <span class="quiet">
        Requested by {restart.by} · <Relative at={restart.at} now={now} />
      </span>
    </p>
  );
};

interface RefusalProps {
  readonly cluster: string;
  readonly service: string;
  readonly reason: string;
}

export const RestartRefusedPage = ({ cluster, service, reason }: RefusalProps) => (
  <Frame title={`Restart ${service}`} depth={4}>
    <h1>Cannot restart {service}</h1>
    <p class="banner warn" role="alert">
      {asFullSentence(reason)}
    </p>
    <p>
      <a href={servicePath(cluster, service)}>Back to {service}</a>
    </p>
  </Frame>
);
