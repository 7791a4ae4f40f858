import { SKEP } from '../../model/commands.ts';
import type { Desired } from '../../model/desired.ts';
import { isoTime } from '../../model/iso-time.ts';
import type { Observed } from '../../model/observed.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { lacksStore, worthABackup } from '../plan/backups/way.ts';
import type { Notice } from './notices.ts';
import type { StatusInput } from './status-input.ts';

type Backups = NonNullable<ClusterStatus['backups']>;

/** How the backups fare. A pass that did not look at them says what the last one said. */
export function backupsOf({ plan, before, desired }: StatusInput): Backups {
  if (!desired?.spec.spec.backups) return [];
  if (!plan.backups) return before?.status.backups ?? [];
  return plan.backups.map(({ at, proof, restorable, restored, way, ...one }) => ({
    ...one,
    lastGoodAt: at === null ? null : isoTime(at),
    ...(restorable.length > 0 && { restorable: restorable.map(isoTime) }),
    ...(way !== null && { way }),
    ...(restored !== null && { restored: isoTime(restored) }),
    ...(proof && { restore: { ...proof, at: isoTime(proof.at) } }),
  }));
}

/** How many services a sentence names at most. */
const MOST_SAID = 5;

/** Where the document names no store. Otherwise each service has a state, and a notice of its own. */
export function withoutStore({ swarm }: Pick<Observed, 'swarm'>, desired: Desired | null): Notice[] {
  if (!desired || !lacksStore(desired.spec) || !swarm.ok) return [];
  const names = worthABackup(swarm.value?.services ?? []);
  if (names.length === 0) return [];
  const more = names.length > MOST_SAID ? ` and ${names.length - MOST_SAID} more` : '';
  return [
    {
      kind: 'NotBackedUp',
      what: `skep makes no backup of the volumes of ${names.slice(0, MOST_SAID).join(', ')}${more}`,
      cure: 'name a store in spec.backups: docs/guides/backups.md; or label a service skep.backup: none, when it needs none of skep',
    },
  ];
}

export function backupNotices(cluster: string, backups: Backups): Notice[] {
  const bare = backups.filter(({ state }) => state === 'None').map(({ service }) => service);
  const none: Notice[] = bare.map((service) => ({
    kind: 'NotBackedUp',
    what: `${service} keeps data in volumes, and there is no backup of it`,
    cure: `label the service skep.backup: files, postgres or mysql; or none, when it needs no backup`,
  }));
  const others = backups.flatMap(({ service, state, because }): Notice[] => {
    if (state === 'Old')
      return [
        {
          kind: 'BackupOld',
          what: `the last two nights brought no good backup of ${service}: ${because}`,
          cure: `end the cause, then ${SKEP.backUp(cluster, service)}`,
        },
      ];
    if (state === 'Unproved')
      return [
        {
          kind: 'RestoreOld',
          what: `no backup of ${service} could be restored for a long time: ${because}`,
          cure: 'end the cause, or try one by hand: docs/guides/backups.md',
        },
      ];
    if (state !== 'Shrank') return [];
    const what = `the new backup of ${service} is much smaller than the last good one: ${because}`;
    return [{ kind: 'BackupShrank', what, cure: `if it is right: ${SKEP.backUp(cluster, service)}` }];
  });
  return [...none, ...others];
}
