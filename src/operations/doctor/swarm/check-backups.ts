import { lacksRepository, servicesNeedingBackup } from '../../../controller/plan/backups/method.ts';
import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import { SKEP } from '../../../model/commands.ts';
import type { SwarmInspection } from '../../../model/hosts/swarm-inspection.ts';
import { formatList } from '../../../model/network/detect-faults.ts';
import type { SwarmFinding } from './finding.ts';

/**
 * Warns about volumes without a backup. Reports nothing if a repository is configured or another skep manages the
 * swarm, since only the status has that information. Pure.
 *
 * @param spec the cluster spec, or null if this skep does not manage the swarm
 */
export function checkBackups({ swarm, managedBy }: SwarmInspection, spec: ClusterSpec | null): readonly SwarmFinding[] {
  const hasNoRepository = spec ? lacksRepository(spec) : managedBy === null;
  const names = servicesNeedingBackup(swarm.services);
  if (!hasNoRepository || names.length === 0) return [];
  return [
    {
      check: 'data',
      level: 'warning',
      saw: `skep does not back up the volumes of ${formatList(names)}`,
      effect: 'Unless something else backs them up, the volumes are lost if their server is lost.',
      remediations: [
        {
          description: spec
            ? `take the first backup with ${SKEP.firstBackup(spec.metadata.name, 'REPOSITORY')} (see docs/guides/backups.md)`
            : 'configure a restic repository in spec.backups, once skep manages the swarm: docs/guides/backups.md',
        },
        { description: 'or label a service skep.backup=none to opt out of skep backups' },
      ],
    },
  ];
}
