import { addAbortSignal, type Duplex } from 'node:stream';
import type { Clock } from '../../../base/clock.ts';
import type { Engine } from '../../../docker/engine.ts';
import { createExecStream } from '../../../docker/exec-stream.ts';
import { isStatus } from '../../../docker/problems.ts';
import { type GuestListener, type Metadata, type SendToGuest, startGuestSession } from './guest-protocol.ts';

interface GuestChannelsOptions extends Pick<GuestListener, 'answer'> {
  readonly engine: Engine;
  readonly clock: Clock;
  /** May be called more than once for the same signal. */
  onSignal(container: string, to: string, body: string): void;
  readonly closed: AbortSignal;
}

/**
 * Channels to the instances' network containers, over stdin and stdout. They let instances reach the AWS API even
 * though the emulator listens only on loopback.
 */
export interface GuestChannels {
  /** Attaches to a container, which need not have started yet, and stays attached while it runs. */
  open(container: string): Promise<GuestChannel>;
  tell(container: string, metadata: Metadata): Promise<void>;
}

interface GuestChannel {
  /**
   * Resolves with the instance's address once the container is serving. Otherwise rejects with the container's error
   * output.
   */
  readonly address: Promise<string>;
  tell(metadata: Metadata): void;
}

const RETRY_MS = 1_000;

export function createGuestChannels({ engine, clock, answer, onSignal, closed }: GuestChannelsOptions): GuestChannels {
  const links = new Map<string, Promise<GuestChannel>>();

  async function attach(container: string): Promise<Duplex> {
    const query = { stream: true, stdin: true, stdout: true, stderr: true };
    // The engine ignores the body. Without one, the request would be sent only with the first byte of input.
    const call = { method: 'POST', path: `/containers/${container}/attach`, query, body: query } as const;
    return addAbortSignal(closed, createExecStream(await engine.hijack(call, closed)));
  }

  /** Retries until the engine responds. */
  async function isRunning(container: string): Promise<boolean> {
    for (;;) {
      try {
        const call = { method: 'GET', path: `/containers/${container}/json` } as const;
        return (await engine.call<{ State: { Running: boolean } }>(call, closed)).State.Running;
      } catch (error) {
        if (isStatus(error, 404)) return false;
        await clock.sleep(RETRY_MS, closed);
      }
    }
  }

  async function begin(container: string): Promise<GuestChannel> {
    let all: Metadata = {};
    let say: SendToGuest = () => {};
    let attached = attach(container);
    await attached;
    const address = new Promise<string>((resolve, reject) => {
      const hears = { answer, onAddress: resolve, onSignal: onSignal.bind(null, container) };
      async function speak(): Promise<never> {
        const heard = startGuestSession(await attached, all, hears);
        say = heard.say;
        await heard.end;
        throw new Error(`${container} exited`);
      }
      async function follow(): Promise<never> {
        for (;;) {
          const why = await speak().catch((error: Error) => error);
          if (!(await isRunning(container))) throw why;
          await clock.sleep(RETRY_MS, closed);
          attached = attach(container);
        }
      }
      follow()
        .catch(reject)
        .finally(() => links.delete(container));
    });
    address.catch(() => {}); // callers that await it get the error
    const tell = (metadata: Metadata): void => {
      all = { ...all, ...metadata };
      say({ metadata });
    };
    return { address, tell };
  }

  function open(container: string): Promise<GuestChannel> {
    const link = links.get(container) ?? begin(container);
    links.set(container, link);
    link.catch(() => links.delete(container));
    return link;
  }

  return {
    open,
    tell: async (container, metadata) => (await links.get(container))?.tell(metadata),
  };
}
