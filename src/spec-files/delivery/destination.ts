import type { Clock } from '../../base/clock.ts';
import { describeError } from '../../base/events.ts';
import { badInput, CliError } from '../../base/exit.ts';
import { SKEP } from '../../model/commands.ts';
import {
  type FileSet,
  type FileSetHead,
  headOf,
  layerDigest,
  MAX_FILE_SET_BYTES,
  type PublishRequest,
  type PublishResult,
} from '../../model/installed/file-set.ts';
import { FILE_SET_PATHS } from '../../model/installed/layout.ts';

/** Where the file set of one cluster is stored for its controller. */
export interface FileDestination {
  /** For messages, e.g. the name of a manager. */
  readonly name: string;
  /** Null if nothing has been published. */
  read(): Promise<FileSet | null>;
  /** Replaces one layer. Resolves once the result is durable. */
  publish(request: PublishRequest): Promise<PublishResult>;
}

/** A file set that is stored as one object with conditional writes. */
export interface FileSetObject {
  readonly name: string;
  /** Null if the object does not exist. */
  get(): Promise<{ readonly set: FileSet; readonly etag: string } | null>;
  /** Returns false if the object no longer has this ETag, or exists although `etag` is null. */
  put(set: FileSet, etag: string | null): Promise<boolean>;
}

/** Each attempt starts over from the file set that another writer has just stored. */
const MAX_ATTEMPTS = 3;
const TOO_LARGE = `the limit is ${(MAX_FILE_SET_BYTES * 0.75) / 2 ** 20} MB`;

export function objectDestination(object: FileSetObject, clock: Clock): FileDestination {
  async function publish({ layer, files, commit, by, base }: PublishRequest): Promise<PublishResult> {
    const digest = layerDigest(files);
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const { set: current = null, etag = null } = (await object.get()) ?? {};
      const replaced = current && headOf(current)[layer];
      if (current && replaced?.digest === digest && replaced.commit === commit)
        return { kind: 'unchanged', head: headOf(current) };
      if (base !== undefined && base !== (replaced?.digest ?? null) && digest !== replaced?.digest)
        return { kind: 'conflict', current: replaced };
      const sequence = (current?.sequence ?? 0) + 1;
      const at = clock.now();
      const set = { git: null, pushed: null, ...current, sequence, [layer]: { files, digest, commit, by, at } };
      if (JSON.stringify(set).length > MAX_FILE_SET_BYTES)
        return { kind: 'failed', reason: `the files are too large: ${TOO_LARGE}` };
      if (await object.put(set, etag)) return { kind: 'published', head: headOf(set) };
    }
    return { kind: 'failed', reason: `${object.name} changed during every attempt to update it` };
  }
  return {
    name: object.name,
    read: async () => (await object.get())?.set ?? null,
    publish: (request) => publish(request).catch((error) => ({ kind: 'failed', reason: describeError(error) })),
  };
}

/** The layer was replaced after the sender had read it. */
export class ConcurrentPush extends CliError {}
/** The swarm names a layer that the manager does not have, as after a recovery. */
export class LostPush extends CliError {
  /** Of that layer. Null if the swarm names none. */
  readonly digest: string | null;

  constructor(message: string, digest: string | null) {
    super(message);
    this.digest = digest;
  }
}

/** Publishes for a command: rejects with a message for the operator unless the layer is stored. */
export async function publishLayer(
  destination: FileDestination,
  cluster: string,
  request: PublishRequest,
): Promise<FileSetHead> {
  if (JSON.stringify(request).length > MAX_FILE_SET_BYTES)
    throw badInput(
      `The cluster's files are too large: ${TOO_LARGE}. Replaced secrets and the releases of removed stacks count too. To delete those: ${SKEP.purgeSecrets(cluster, 'STACK')}`,
    );
  const result = await destination.publish(request);
  if (result.kind === 'failed') throw new CliError(`The files were not published: ${result.reason}`);
  if (result.kind !== 'conflict') return result.head;
  const author = result.current?.by ?? 'someone else';
  const stored = (await destination.read())?.[request.layer];
  if (stored?.digest === result.current?.digest || (stored?.digest ?? null) !== request.base)
    throw new ConcurrentPush(`A push by ${author} arrived first. Nothing was sent: try again.`);
  const hasReleases = Object.keys(stored?.files ?? {}).some((path) => path.startsWith(`${FILE_SET_PATHS.releases}/`));
  const releases = hasReleases
    ? `\nEach released stack then returns to the last release that ${destination.name} has, including its secrets. Afterwards, run ${SKEP.deploy(cluster)} for each.`
    : stored
      ? ''
      : `\n${destination.name} has no files at all, so afterwards run ${SKEP.deploy(cluster)} with the secret files for each released stack, and ${SKEP.install(cluster)} with the flags of the first installation, such as --notify-file and --git.`;
  const former = stored
    ? ''
    : ' If a former manager still has them, start it, restore its entry in the spec, and run this command again.';
  throw new LostPush(
    `${destination.name} lacks the files that ${author} pushed last. Nothing was sent.${former} If the managers that stored those files are lost, replace them with yours: ${SKEP.push(cluster, { force: true })}${releases}\nThat removes any entries that your spec lacks. If several repositories share the cluster, first add their entries to it.`,
    result.current?.digest ?? null,
  );
}
