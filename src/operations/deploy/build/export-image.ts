import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Caller, TimedCaller } from '../../../base/caller.ts';
import { CliError } from '../../../base/exit.ts';
import { tailOf } from '../../../base/tail.ts';
import { type ImageArchive, IncompleteArchive, storeArchive } from '../../../docker/image-archive.ts';
import { exportChangedLayers, type LayerSource, recordLayers } from './changed-layers.ts';

/** The archive of a built image. It is exported on the first call of `open`, and only then. */
export interface ImageExport {
  open(): Promise<ImageArchive>;
  /** Cancels the export, and frees the disk space. It may be called again. */
  close(): Promise<void>;
}

/**
 * Exports by ID, because another run may move the tag.
 * @param scratch the directory for the archive
 * @param source lets the archive omit unchanged layers, until a node needs them
 */
export function exportOf(
  id: string,
  scratch: string,
  context: Caller & TimedCaller,
  source?: LayerSource,
): ImageExport {
  let opened: Promise<ImageArchive> | undefined;
  let saved: Promise<ImageArchive> | undefined;
  const closed = new AbortController();
  const caller = { env: context.env, clock: context.clock, signal: AbortSignal.any([context.signal, closed.signal]) };
  const whole = () => (saved ??= saveImage(id, scratch, caller));
  async function open(): Promise<ImageArchive> {
    if (!source) return whole();
    const changed = await exportChangedLayers(source, scratch, caller);
    if (changed) return { ...changed.archive, partial: { absentLayers: changed.absentLayers, whole } };
    await recordLayers(source.record, await whole());
    return whole();
  }
  return {
    open: () => (opened ??= open()),
    async close() {
      closed.abort();
      for (const archive of [opened, saved]) await (await archive?.catch(() => undefined))?.close();
    },
  };
}

async function saveImage(id: string, scratch: string, { env, signal }: Caller): Promise<ImageArchive> {
  // The process starts with the first read, because Node.js discards the unread output of one that has exited.
  async function* content(): AsyncGenerator<Buffer> {
    const child = spawn('docker', ['save', id], { env, signal, stdio: ['ignore', 'pipe', 'pipe'] });
    const errors = tailOf(child.stderr, 600);
    const closed = once(child, 'close').catch(() => [null]);
    try {
      yield* child.stdout;
      if ((await closed)[0] !== 0) throw new Error(errors().trim() || 'docker save was interrupted');
    } finally {
      child.kill();
    }
  }
  return storeArchive(content(), scratch).catch((error: Error) => {
    signal.throwIfAborted();
    const bug =
      "Docker's containerd image store can lack a layer that two base images share: see the workarounds in https://github.com/moby/moby/issues/49473.";
    const advice =
      error instanceof IncompleteArchive ? bug : `Check that Docker runs, and that ${scratch} has room for the image.`;
    throw new CliError(`Cannot export the built image: ${error.message}. ${advice} Nothing was written.`);
  });
}
