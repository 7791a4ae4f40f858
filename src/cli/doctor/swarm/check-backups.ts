import { lacksStore, worthABackup } from '../../../controller/plan/backups/method.ts';
import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import type { CheckUp } from '../../../model/hosts/check-up.ts';
import { listed } from '../../../model/network/detect-faults.ts';
import type { SwarmFinding } from './finding.ts';

/**
 * Warns about volumes without a backup. Reports nothing if a repository is configured or another skep manages the
 * swarm, since only the status has that information. Pure.
 *
 * @param document the cluster spec, or null if this skep does not manage the swarm
 */
export function checkBackups({ swarm, keptBy }: CheckUp, document: ClusterSpec | null): readonly SwarmFinding[] {
  const hasNone = document ? lacksStore(document) : keptBy === null;
  const names = worthABackup(swarm.services);
  if (!hasNone || names.length === 0) return [];
  return [
    {
      check: 'data',
      level: 'warning',
      saw: `skep does not back up the volumes of ${listed(names)}`,
      effect: 'Unless something else backs them up, the volumes are lost if their server is lost.',
      cures: [
        {
          to: `configure a restic repository in spec.backups${document ? '' : ', once skep manages the swarm'}: docs/guides/backups.md`,
        },
        { to: 'or label a service skep.backup=none to opt out of skep backups' },
      ],
    },
  ];
}
