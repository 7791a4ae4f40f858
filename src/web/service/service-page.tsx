import { SKEP } from '../../model/commands.ts';
import type { StatusFile } from '../../model/status/status.ts';
import type { ServiceDetails } from '../../operations/services/details.ts';
import type { FailureOutput } from '../../operations/services/logs.ts';
import { SERVICE_STYLE, UPDATE_NOTES } from '../../report/services.ts';
import { plural } from '../../report/words.ts';
import { BackupCharts } from '../backup-charts.tsx';
import { Command } from '../next-steps.tsx';
import { Badge, Frame, type Viewer } from '../parts.tsx';
import { servicePath, stackPath } from '../table.tsx';
import { Diagnosis } from './diagnosis.tsx';
import { Facts } from './facts.tsx';
import type { UsageByTask } from './live-services.ts';
import { LogViewer, TokenNeeded } from './log-viewer.tsx';
import { RestartButton, type RestartFormFields, RestartResult } from './restart-form.tsx';
import type { RequestedRestart } from './restarts.ts';
import { Tasks } from './tasks.tsx';

interface ServicePageProps {
  readonly file: StatusFile;
  readonly details: ServiceDetails;
  /** The swarm has not responded yet, so the details come from the status. */
  readonly isLoading: boolean;
  /** Undefined until the first sample arrives. */
  readonly usage: UsageByTask | undefined;
  /** Null unless the viewer may read logs. */
  readonly output: FailureOutput | null;
  readonly restart: RequestedRestart | null;
  readonly form: RestartFormFields;
  readonly viewer: Viewer;
}

/** The cause of a failure first, then the service's settings, tasks and logs. */
export const ServicePage = ({ file, details, isLoading, usage, output, restart, form, viewer }: ServicePageProps) => {
  const { name, health, running, desired, update, unavailable, stack } = details;
  const cluster = file.metadata.name;
  const { status } = file;
  const { now, mayAct } = viewer;
  const here = servicePath(cluster, name);
  const { sign, tone } = SERVICE_STYLE[health];
  const counts = [
    desired !== null && health !== 'Missing' && health !== 'Job' && `${running} of ${plural(desired, 'task')} running`,
    update && UPDATE_NOTES[update],
    status.simulated && 'simulated',
  ];
  const backups = status.backupHistory?.filter(({ service }) => service === name) ?? [];
  return (
    <Frame
      title={`${tone === 'bad' || tone === 'warn' ? `${sign} ` : ''}${name} ${health} · ${cluster}`}
      depth={3}
      live
      hasLogs={mayAct}
      here={here}
      byToken={viewer.byToken}
    >
      {/* The log viewer follows a single element, so that a refresh never has to move it. */}
      <div class="flow" id="service">
        <nav class="path">
          <a href={`clusters/${cluster}`}>{cluster}</a>
          {stack && <a href={stackPath(cluster, stack.name)}>{stack.name}</a>}
        </nav>
        <div class="title">
          <h1>{name}</h1>
          <Badge of={{ code: health, label: health, sign, tone }} />
          <span class="quiet">{counts.filter(Boolean).join(', ')}</span>
          {mayAct && <RestartButton cluster={cluster} details={details} form={form} />}
        </div>
        {restart && <RestartResult restart={restart} now={now} />}
        {unavailable !== null && (
          <p class={isLoading ? 'banner busy' : 'banner warn'}>
            {isLoading ? 'Waiting for the swarm to respond.' : `The swarm cannot be queried: ${unavailable}.`} This is
            the last known state.
          </p>
        )}
        <Diagnosis
          details={details}
          status={status}
          output={output}
          now={now}
          locked={!mayAct && <TokenNeeded here={here} />}
        />
        <Facts details={details} status={status} now={now} />
        <Tasks details={details} status={status} usage={usage} hasLogs={mayAct} now={now} />
      </div>
      <LogViewer cluster={cluster} service={name} mayRead={mayAct} />
      {backups.length > 0 && (
        <section aria-label="Backup history">
          <BackupCharts runs={backups} now={now} />
        </section>
      )}
      {!status.simulated && <TerminalCommands cluster={cluster} service={name} />}
    </Frame>
  );
};

/** The page has no console, so it offers the commands. */
export const TerminalCommands = ({ cluster, service }: { readonly cluster: string; readonly service: string }) => (
  <p class="quiet terminal">
    In a terminal: <Command text={SKEP.logs(cluster, service)} /> <Command text={SKEP.exec(cluster, service, 'sh')} />
  </p>
);
