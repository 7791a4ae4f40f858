import { join } from 'node:path';
import { z } from 'zod';
import { describeError, type EventSink } from '../../base/events.ts';
import type { ClusterName } from '../../model/ids.ts';
import { type Intent, intentSchema } from '../../model/record.ts';
import { type DiskAccess, realDisk } from './disk.ts';

/** An operator's request that is queued for the leader in `<state>/intents/<id>.json`. */
export interface PendingIntent {
  readonly cluster: ClusterName;
  readonly intent: Intent;
}

/** The leader's interface to the intent queue. */
export interface Inbox {
  /** All pending intents, oldest first. An unreadable file is moved aside and reported once. */
  list(): Promise<readonly PendingIntent[]>;
  /** Called once the intent is on the record. Succeeds if the intent is already gone. */
  remove(id: string): Promise<void>;
  /** Called just before the intent is written to the record. Returns false if its sender has withdrawn it. */
  claim?(id: string): boolean;
  /** Calls `listener` when an intent is added. For an inbox without a directory. */
  watch?(listener: () => void): void;
  /** The directory to watch for new intents. If null, they are found at the next listing. */
  readonly directory: string | null;
}

/** Maximum file size. An intent is a few hundred bytes. */
const MAX_BYTES = 65_536;
const ID = /^[A-Za-z0-9_-]{1,64}$/;
const UNREADABLE_DIRECTORY = 'unreadable';

const fileSchema = z.strictObject({
  id: z.string().regex(ID),
  cluster: z.string().regex(/^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/),
  intent: z.strictObject({ ...intentSchema.shape, id: z.string().regex(ID) }),
});

const intentsDirectory = (stateDirectory: string): string => join(stateDirectory, 'intents');

/** Queues an intent for the leader, replacing any with the same ID. Used by CLI commands. */
export async function enqueueIntent(
  stateDirectory: string,
  { cluster, intent }: PendingIntent,
  disk: DiskAccess = realDisk,
): Promise<void> {
  const directory = intentsDirectory(stateDirectory);
  const file = fileSchema.parse({ id: intent.id, cluster, intent });
  await disk.mkdir(directory);
  await disk.write(join(directory, `${intent.id}.json`), `${JSON.stringify(file, null, 2)}\n`);
}

/** Whether the intent is still pending. Used by CLI commands. */
export async function isIntentPending(
  stateDirectory: string,
  id: string,
  disk: DiskAccess = realDisk,
): Promise<boolean> {
  return disk.size(join(intentsDirectory(stateDirectory), `${id}.json`)).then(
    () => true,
    () => false,
  );
}

export function createInbox(
  stateDirectory: string,
  sink: EventSink,
  disk: DiskAccess = realDisk,
): Inbox & { readonly directory: string } {
  const directory = intentsDirectory(stateDirectory);

  async function read(name: string): Promise<PendingIntent | null> {
    const path = join(directory, name);
    try {
      const size = await disk.size(path);
      if (size > MAX_BYTES) throw new Error(`${size} bytes (allowed: ${MAX_BYTES})`);
      const { id, cluster, intent } = fileSchema.parse(JSON.parse(await disk.readText(path)));
      if (`${id}.json` !== name || intent.id !== id) throw new Error('the file name does not match the id');
      return { cluster: cluster as ClusterName, intent };
    } catch (error) {
      if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return null;
      sink.emit('SKP416', { what: `${path}: ${describeError(error)}` });
      await disk.mkdir(join(directory, UNREADABLE_DIRECTORY));
      await disk.rename(path, join(directory, UNREADABLE_DIRECTORY, name));
      return null;
    }
  }

  return {
    directory,
    async list() {
      try {
        await disk.mkdir(directory);
      } catch (error) {
        // The disk is too full to create the inbox, so there are no intents.
        if (error instanceof Error && 'code' in error && error.code === 'ENOSPC') return [];
        throw error;
      }
      const names = (await disk.readdir(directory)).filter((name) => name.endsWith('.json') && !name.startsWith('.'));
      const intents: PendingIntent[] = [];
      for (const name of names) {
        const pending = await read(name);
        if (pending) intents.push(pending);
      }
      return intents.sort((a, b) => a.intent.at - b.intent.at || (a.intent.id < b.intent.id ? -1 : 1));
    },
    async remove(id) {
      if (ID.test(id)) await disk.remove(join(directory, `${id}.json`));
    },
  };
}
