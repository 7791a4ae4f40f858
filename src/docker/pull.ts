import type { IncomingMessage } from 'node:http';
import { withDefaultTag } from '../model/image-reference.ts';
import type { Engine, EngineCall } from './engine.ts';

/** The containerd image store has stored an image, but cannot run it. */
export class UnpackError extends Error {
  /** Its name, or the ID of an unnamed one. */
  readonly image: string;
  constructor(image: string, reason: string) {
    super(`the engine could not unpack the image: ${reason}`);
    this.image = image;
  }
}

/**
 * Consumes the progress stream of a pull or load. Returns the names of the loaded images, or the IDs of unnamed ones.
 * Docker reports errors in the stream after a 200 status, and this throws them.
 */
export async function readProgress(stream: IncomingMessage): Promise<readonly string[]> {
  const loaded: string[] = [];
  const read = (line: string): void => {
    throwIfError(line);
    const image = /Loaded image(?: ID)?: ([^\s\\"]+)/.exec(line)?.[1];
    if (image) loaded.push(image);
  };
  let rest = '';
  for await (const chunk of stream) {
    const lines = (rest + String(chunk)).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) read(line);
  }
  read(rest);
  return loaded;
}

interface ProgressMessage {
  readonly stream?: string;
  readonly error?: string;
  readonly errorDetail?: { readonly message?: string };
}

function throwIfError(line: string): void {
  if (!/"error|Error unpacking/.test(line)) return;
  const { error, errorDetail, stream = '' } = JSON.parse(line) as ProgressMessage;
  // Docker reports this as ordinary output, after "Loaded image" (moby, daemon/containerd/image_exporter.go).
  const [, image, reason = ''] = /^Error unpacking image (\S+): (.*)/.exec(stream) ?? [];
  if (image !== undefined) throw new UnpackError(image, reason);
  const message = errorDetail?.message ?? error; // engines older than API 1.48 send only the second
  if (message !== undefined) throw new Error(message);
}

/**
 * Rejects with Docker's error message.
 * @param options `limitMs` is the time for the registry's first response
 */
export async function pullImage(
  host: Engine,
  image: string,
  signal: AbortSignal,
  options: Pick<EngineCall, 'registryAuth' | 'limitMs'> = {},
): Promise<void> {
  // Without a tag, Docker would pull all tags.
  const query = { fromImage: withDefaultTag(image) };
  await readProgress(
    await host.stream({ method: 'POST', path: '/images/create', query, limitMs: 120_000, ...options }, signal),
  );
}
