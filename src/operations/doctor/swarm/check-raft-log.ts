import type { ClusterSpec } from '../../../model/cluster-spec/schema.ts';
import { formatList } from '../../../model/network/detect-faults.ts';
import { traitsOf } from '../../../model/provider-traits.ts';
import { SWARM_CONFIG } from '../../../model/record-size.ts';
import { DEFAULT_DOCKER_VERSION } from '../../../model/swarm/engine-releases.ts';
import { hasFragileStateTransfer } from '../../../model/swarm/raft-log.ts';
import type { SwarmView } from '../../../model/swarm/swarm-view.ts';
import type { SwarmFinding } from './finding.ts';

/** Names the managers whose Docker version prevents skep from bounding the Raft log. */
export function checkRaftLog({ members }: SwarmView, spec: ClusterSpec | null): readonly SwarmFinding[] {
  const managers = members.filter(({ manager }) => manager !== null);
  if (!spec || traitsOf(spec).recordStore !== SWARM_CONFIG || managers.length < 2) return [];
  const names = managers.flatMap(({ hostname, engineVersion }) =>
    hasFragileStateTransfer(engineVersion) ? hostname : [],
  );
  if (names.length === 0) return [];
  return [
    {
      check: 'engine',
      level: 'warning',
      saw: `Docker on ${formatList(names)} cannot transfer a large swarm state reliably, so skep does not shorten the Raft log`,
      effect: 'With many backups or scheduled jobs, that log can take 1 GB of memory on each manager.',
      remediations: [{ description: `upgrade Docker to ${DEFAULT_DOCKER_VERSION} or later, one server at a time` }],
    },
  ];
}
