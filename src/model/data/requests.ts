import type { ClusterRecord, Intent } from '../record.ts';
import type { RequestRef } from './operation.ts';

/** A backup or restore that an operator requested. The intents on the record are the queue. */
export interface DataRequest {
  readonly ref: RequestRef;
  readonly service: string;
  /** A request that has not started by then fails, so that it never replaces the data of another day. */
  readonly expiresAt: number;
  readonly intent: Intent;
}

const DAY_MS = 86_400_000;

/** The requests that have neither started nor ended, oldest first. */
export function pendingRequests({
  intents,
  backups,
  deployments,
}: Pick<ClusterRecord, 'intents' | 'backups' | 'deployments'>): readonly DataRequest[] {
  const { operation, results = [], services = {} } = backups ?? {};
  return [...intents, ...requestsOfJobs(deployments)].flatMap((intent) => {
    const { id, at, until, service = '' } = intent;
    if (intent.kind !== 'save' && intent.kind !== 'restore') return [];
    if (operation?.request?.id === id || results.some((result) => result.id === id)) return [];
    // skep 0.6 identified a restore that it had started by the time of the request.
    if (intent.kind === 'restore' && services[service]?.restored?.asked === at) return [];
    return [{ ref: { id, kind: kindOf(intent), at }, service, expiresAt: until ?? at + DAY_MS, intent }];
  });
}

/** The backups that deployments wait for before they submit a job. */
const requestsOfJobs = (deployments: ClusterRecord['deployments'] = {}): readonly Intent[] =>
  Object.values(deployments).flatMap(({ jobBackups = {} }) =>
    Object.entries(jobBackups).flatMap(([service, { id, at, endedAt }]): Intent[] =>
      endedAt === undefined ? [{ id, kind: 'save', by: 'skep', at, reason: null, until: null, service }] : [],
    ),
  );

function kindOf({ kind, snapshot, from, empty }: Intent): RequestRef['kind'] {
  if (kind === 'save') return 'Backup';
  if (empty) return 'StartEmpty';
  return snapshot || from !== undefined ? 'Restore' : 'Undo';
}
