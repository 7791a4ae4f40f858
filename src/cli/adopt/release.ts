import { ON_SERVER, SKEP } from '../../model/commands.ts';
import { expand } from '../../model/desired.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Paths } from '../../model/paths.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { Provider } from '../../providers/provider.ts';
import { readStatus } from '../../report/status-files.ts';
import { agree } from '../agree.ts';
import { print } from '../command.ts';
import type { CliContext } from '../context.ts';
import { badInput, EXIT, Refusal } from '../exit.ts';
import { ownerOf } from '../files/owner.ts';
import { placesOf, readSpecDirectory } from '../files/spec-files.ts';
import { changeLabels, lookAt, must } from './swarm-labels.ts';

/** Stops managing a swarm. Removes everything that skep added to it, and nothing else. */
export async function release(
  name: string,
  said: string | undefined,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const places = placesOf(await readSpecDirectory(paths.specs), name);
  const [place] = places;
  const owner = await ownerOf(await readStatus(paths.status, name), paths, context);
  const provider = await context.provider('hosts', owner, paths);
  try {
    const cluster = name as ClusterName;
    if (place?.document.spec) provider.learn?.({ spec: place.document.spec, path: place.file.path });
    const record = must(await provider.records.read(cluster, context.signal));
    if (record === null)
      throw badInput(`${name} is not a cluster on your own servers that this skep keeps (owner ${owner})`);
    const { spec, source, swarmId: swarm } = record;
    const found = { ref: { cluster, spec, path: source.path, swarm }, desired: expand(spec, source) };
    const { inHand, unlabellingSteps } = await import('../../controller/plan/lifecycle/adoption.ts');
    const seen = await lookAt(provider, found.ref, record, context);
    const members = must(seen.swarm);
    const moving = members === null ? [] : inHand(members);
    if (moving.length > 0)
      throw new Refusal(
        `skep is draining ${moving.join(', ')}. Run this again when that is over: ${SKEP.release(name)}`,
      );

    const steps = [
      ...places.map(({ file }) => `remove its document from ${file.shown}`),
      'remove the record from the swarm (the config skep-record), with its copies',
      'remove the labels that begin with skep. from its nodes; labels from the document stay',
    ];
    await agree({ name, steps, said }, context);
    // Pause the cluster so that a running controller does not interfere. The record is deleted last, so the command can
    // be rerun until then.
    const pause = { id: context.random.id(16), kind: 'pause', by: SKEP.release(), at: context.clock.now() } as const;
    const intent = { ...pause, reason: `${SKEP.release()} gives the cluster back`, until: null };
    await changeRecord(provider, cluster, context, ({ intents, revision, ...rest }) => {
      return { ...rest, intents: [...intents, intent], revision: revision + 1 };
    });
    if (places.length > 0) {
      const { dropDocument } = await import('../edit/drop-document.ts');
      for (const place of places) await dropDocument(place);
    }
    await changeLabels(
      provider,
      found,
      ({ swarm: look }) => (look.ok && look.value ? unlabellingSteps(look.value) : []),
      context,
    );
    must(await provider.infrastructure.destroy(found.ref, context.signal));
    await changeRecord(provider, cluster, context, () => null);
    print(context, `${name} is yours again: its swarm goes on as it is, and skep leaves it alone.`);
    const silent = must(seen.infrastructure).machines.flatMap(({ id, engine }) => (engine === null ? [id] : []));
    if (silent.length > 0)
      print(
        context,
        `${silent.join(', ')} did not answer, and may keep empty volumes of skep. To remove them, run there: ${ON_SERVER.removeOurVolumes()}`,
      );
    if ((record.restarts ?? []).length > 0)
      print(context, `Servers that skep restarted keep its notes on that in ${NOTES}: you may remove them.`);
    if ((place?.document.spec ?? spec).spec.engine.version !== null)
      print(context, [
        `apt still holds Docker at its version. To let apt upgrade it again, run on each server: ${ON_SERVER.letAptUpgrade()}`,
        `Where skep installed Docker, ${ENGINE_SETTINGS} stays too: old clients of its API may need it.`,
      ]);
    return EXIT.asWanted;
  } finally {
    await provider.close();
  }
}

/** Where a server stores the progress of its last reboot. */
const NOTES = '/var/lib/skep';

/**
 * The systemd drop-in that skep writes when it installs Docker (docs/guides/hosts.md, "What skep changes on a server").
 */
const ENGINE_SETTINGS = '/etc/systemd/system/docker.service.d/10-skep.conf';

/** Attempts after a write conflict. A controller writes the record at most every few seconds. */
const ROUNDS = 5;

/**
 * Reads, changes and writes the record, retrying on conflict. A running controller may write it at any time, including
 * during the prompt.
 */
async function changeRecord(
  { records }: Provider,
  cluster: ClusterName,
  { signal }: CliContext,
  change: (record: ClusterRecord) => ClusterRecord | null,
): Promise<void> {
  for (let round = 1; ; round++) {
    const record = must(await records.read(cluster, signal));
    if (record === null) return;
    const done = await records.swap(cluster, record.revision, change(record), signal);
    if (done.ok || done.problem.kind !== 'conflict' || round === ROUNDS) return must(done);
  }
}
