import type { NetworkView } from '../model/network/watch.ts';
import type { InfrastructureView, Observed } from '../model/observed.ts';
import { lastDiskContentsIn } from '../model/status/last-disk-contents.ts';
import { lastSecurity } from '../model/status/last-security.ts';
import type { StatusFile } from '../model/status/status.ts';

/** Fills in state from the previous status when an engine or swarm is unreachable, or was lost with its machines. */
export function withLastKnownState(observed: Observed, previousStatus: StatusFile | null): Observed {
  return withLastDiskContents(withSecurity(observed, previousStatus), previousStatus);
}

/** Undefined if that observation failed, ran no network checks, or has a format that this version does not know. */
export function lastNetworkIn(file: StatusFile | null): NetworkView | undefined {
  type Stored = { readonly infrastructure?: { readonly value?: Pick<InfrastructureView, 'network'> } };
  const network = (file?.status.observation as Stored | null)?.infrastructure?.value?.network;
  return Array.isArray(network?.faults) ? network : undefined;
}

/**
 * The record also stores the swarm's security settings, unless an older skep wrote it. Recovery needs them to preserve
 * the settings.
 */
function withSecurity(observed: Observed, previousStatus: StatusFile | null): Observed {
  const { record, swarm } = observed;
  if (!record.ok || record.value === null || record.value.security || (swarm.ok && swarm.value !== null))
    return observed;
  const security = lastSecurity(previousStatus);
  return security === null ? observed : { ...observed, record: { ok: true, value: { ...record.value, security } } };
}

function withLastDiskContents(observed: Observed, previousStatus: StatusFile | null): Observed {
  const { infrastructure } = observed;
  if (!infrastructure.ok || !hasUnknownDiskContents(infrastructure.value)) return observed;
  const lastContents = lastDiskContentsIn(previousStatus);
  const { machines, leftDisks } = infrastructure.value;
  const value: InfrastructureView = {
    ...infrastructure.value,
    machines: machines.map((m) =>
      m.localData === null
        ? { ...m, localData: lastContents[m.id] ?? null, ...(m.engine && { hasStaleListing: true }) }
        : m,
    ),
    ...(leftDisks && { leftDisks: leftDisks.map((d) => ({ ...d, localData: lastContents[d.machine] ?? null })) }),
  };
  return { ...observed, infrastructure: { ok: true, value } };
}

const hasUnknownDiskContents = ({ machines, leftDisks = [] }: InfrastructureView): boolean =>
  leftDisks.length > 0 || machines.some(({ localData }) => localData === null);
