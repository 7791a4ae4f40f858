import type { TimedCaller } from '../../base/caller.ts';
import { badInput, CliError, EXIT } from '../../base/exit.ts';
import type { Random } from '../../base/random.ts';
import { ownerOf } from '../../controller/store/owner.ts';
import { ON_SERVER, SKEP, UNMANAGE_AUTHOR } from '../../model/commands.ts';
import { expand } from '../../model/desired.ts';
import type { ClusterName } from '../../model/ids.ts';
import { isSwarmLeasePlace } from '../../model/installed/layout.ts';
import type { Paths } from '../../model/paths.ts';
import { describeRaftLog, isSameRaftLog, withDockerDefaults } from '../../model/swarm/raft-log.ts';
import type { RaftLogOptions, SwarmView } from '../../model/swarm/swarm-view.ts';
import type { Provider } from '../../providers/provider.ts';
import type { ClusterRef } from '../../providers/refs.ts';
import { readStatus } from '../../report/status-files.ts';
import { readSpecDirectory, specsNamed } from '../../spec-files/spec-files.ts';
import type { DialogDeps } from '../dialog.ts';
import { changeRecord } from './change-record.ts';
import { changeLabels, observeOrThrow, valueOrThrow } from './swarm-labels.ts';

/** The removal of skep from the managers, which precedes the release. */
interface Uninstallation {
  readonly owner: string | null;
  readonly steps: readonly string[];
  run(): Promise<void>;
}

/**
 * Stops managing a swarm. Removes everything that skep added to it, and nothing else.
 * @param uninstallation null unless skep runs on the swarm's managers
 */
export async function releaseSwarm(
  name: string,
  confirmation: string | undefined,
  uninstallation: Uninstallation | null,
  paths: Paths,
  context: DialogDeps & { readonly random: Random },
): Promise<number> {
  const locatedSpecs = specsNamed(await readSpecDirectory(paths.specs), name);
  const [located] = locatedSpecs;
  const owner = uninstallation?.owner ?? (await ownerOf(await readStatus(paths.status, name), paths, context));
  const provider = await context.provider('hosts', owner, paths);
  try {
    const cluster = name as ClusterName;
    if (located?.document.spec) provider.registerSpec?.({ spec: located.document.spec, path: located.file.path });
    const record = valueOrThrow(await provider.records.read(cluster, context.signal));
    if (record === null)
      throw badInput(`${name} is not a cluster that this skep (owner ${owner}) manages on your own servers`);
    if (uninstallation === null && isSwarmLeasePlace(record.keeper?.place))
      throw new CliError(`skep runs on the managers of ${name}. Remove it first: ${SKEP.uninstall(name)}`);
    const { spec, source, swarmId: swarm } = record;
    const adopted = { ref: { cluster, spec, path: source.path, swarm }, desired: expand(spec, source) };
    const { membersInTransition, unlabellingSteps } = await import('../../controller/plan/lifecycle/adoption.ts');
    const observed = await observeOrThrow(provider, adopted.ref, record, context);
    const members = valueOrThrow(observed.swarm);
    const draining = members === null ? [] : membersInTransition(members);
    if (draining.length > 0)
      throw new CliError(
        `skep is draining ${draining.join(', ')}. Run this again when the drain has finished: ${SKEP.release(name)}`,
      );

    const raftLog = raftLogToRestore(members);
    const steps = [
      ...(uninstallation?.steps ?? []),
      ...locatedSpecs.map(({ file }) => `remove the cluster spec from ${file.shown}`),
      'remove the cluster record (the config skep-record) and its copies from the swarm',
      'remove the node labels that start with skep. (labels from the spec are retained)',
      ...(raftLog ? [`reset the swarm's Raft settings (${describeRaftLog(raftLog)})`] : []),
    ];
    await context.confirmSteps({ name, steps, confirmation });
    await uninstallation?.run();
    // Pause the cluster so that a running controller does not interfere. The record is deleted last, so the command can
    // be rerun until then.
    const pause = { id: context.random.id(16), kind: 'pause', by: UNMANAGE_AUTHOR, at: context.clock.now() } as const;
    const intent = { ...pause, reason: `${SKEP.release()} is releasing the cluster`, until: null };
    await changeRecord(provider, cluster, context, ({ intents, revision, ...rest }) => {
      return { ...rest, intents: [...intents, intent], revision: revision + 1 };
    });
    if (locatedSpecs.length > 0) {
      const { dropDocument } = await import('../../spec-files/drop-document.ts');
      for (const located of locatedSpecs) await dropDocument(located);
    }
    await changeLabels(
      provider,
      adopted,
      ({ swarm: view }) => (view.ok && view.value ? unlabellingSteps(view.value) : []),
      context,
    );
    await restoreRaftLog(provider, adopted.ref, context);
    valueOrThrow(await provider.infrastructure.destroy(adopted.ref, context.signal));
    await changeRecord(provider, cluster, context, () => null);
    context.print(`Released ${name}: the swarm keeps running, and skep no longer manages it.`);
    const unreachable = valueOrThrow(observed.infrastructure).machines.flatMap(({ id, engine }) =>
      engine === null ? [id] : [],
    );
    if (unreachable.length > 0)
      context.print(
        `${unreachable.join(', ')} did not respond and may still have empty volumes that skep created. To remove them, run there: ${ON_SERVER.removeSkepVolumes()}`,
      );
    if ((record.restarts ?? []).length > 0)
      context.print(`Servers that skep rebooted still have reboot state in ${HOST_STATE_DIR}. You can delete it.`);
    if ((located?.document.spec ?? spec).spec.engine.version !== null)
      context.print([
        `On servers where skep installed Docker or upgraded it, apt still holds its packages. To allow upgrades again, run there: ${ON_SERVER.unholdPackages()}`,
        `On servers where skep installed Docker, ${DOCKER_DROP_IN} also remains: older API clients may need it.`,
      ]);
    context.print(
      "If you limited the swarm's ports with the command that skep printed, those rules remain: see docs/reference/servers.md.",
    );
    return EXIT.success;
  } finally {
    await provider.close();
  }
}

/** Null if the swarm has none of skep's values. */
function raftLogToRestore(swarm: SwarmView | null): RaftLogOptions | null {
  if (!swarm?.raftLog) return null;
  const restored = withDockerDefaults(swarm.raftLog);
  return isSameRaftLog(restored, swarm.raftLog) ? null : restored;
}

/** Nobody would raise skep's values before a later promotion. */
async function restoreRaftLog(provider: Provider, ref: ClusterRef, context: TimedCaller): Promise<void> {
  const swarm = valueOrThrow((await observeOrThrow(provider, ref, null, context)).swarm);
  const raftLog = raftLogToRestore(swarm);
  if (!swarm || !raftLog) return;
  valueOrThrow(
    await provider.swarm.setSwarm(ref, swarm.through, swarm.version, { ...swarm.options, raftLog }, context.signal),
  );
}

/** Where a server stores the progress of its last reboot. */
const HOST_STATE_DIR = '/var/lib/skep';

/**
 * The systemd drop-in that skep writes when it installs Docker (docs/guides/hosts.md, "What skep changes on a server").
 */
const DOCKER_DROP_IN = '/etc/systemd/system/docker.service.d/10-skep.conf';
