import { AWS_CLI } from '../../model/commands.ts';
import type { Desired } from '../../model/desired.ts';
import { type Advice, losslessStep, remediedBy } from '../../model/diagnosis.ts';
import { MANAGERS } from '../../model/ids.ts';
import type { Machine, Observed } from '../../model/observed.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { Notice } from '../../model/status/status.ts';
import { majority } from '../../model/swarm/quorum.ts';

/** Reports a zone whose loss would cost the quorum, if the cluster has enough zones to avoid that. */
export function zoneNotices(
  { infrastructure }: Observed,
  desired: Desired | null,
  record: ClusterRecord | null,
): readonly Notice[] {
  if (!infrastructure.ok || !desired || !record?.firstReadyAt || record.rollout) return [];
  const { machines, zones: offered = [] } = infrastructure.value;
  const managers = machines.filter(({ pool }) => pool === MANAGERS);
  const count = managers.length;
  // A replacement is in progress.
  if (count !== desired.pools[0].count) return [];
  const declared = desired.pools.flatMap(({ zones, listed }) => [...zones, ...listed.map(({ zone }) => zone)]);
  const zones = [...new Set([...offered, ...declared, ...machines.map(({ zone }) => zone)])].filter(Boolean).sort();
  const managersIn = (zone: string): readonly Machine[] => managers.filter((machine) => machine.zone === zone);
  const crowded = zones.find((zone) => managersIn(zone).length >= majority(count));
  if (crowded === undefined || Math.ceil(count / zones.length) >= majority(count)) return [];
  const names = managersIn(crowded).map(({ id }) => id);
  const [emptiest = ''] = zones.toSorted((a, b) => managersIn(a).length - managersIn(b).length);
  return [
    {
      kind: 'ZoneMajority',
      what: `${names.length} of ${count} managers are in zone ${crowded} (${names.join(', ')}): if that zone fails, the swarm loses quorum`,
      ...remediedBy(remediationFor(desired, managersIn(crowded), emptiest)),
    },
  ];
}

function remediationFor({ namedBy, pools: [{ zones }] }: Desired, crowded: readonly Machine[], zone: string): Advice {
  if (namedBy === 'document')
    return `in spec.hosts.machines, replace one of these managers with a server in zone ${zone}`;
  const allow = zones.length > 0 && !zones.includes(zone) ? `add ${zone} to spec.managers.zones, then ` : '';
  const spare = crowded.find(({ localData }) => localData?.every(({ kind }) => kind === 'free'));
  if (!spare) return `${allow}move the local data off one of these managers, and replace it`;
  const goal = `${allow}replace ${spare.id}, which has no local data, and its replacement goes to zone ${zone}: `;
  // The instance has no local data, and skep drains it first.
  return namedBy === 'provider' ? losslessStep(goal, AWS_CLI.replaceInstance(spare.id)) : `${goal}remove its machine`;
}
