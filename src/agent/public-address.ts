import { isIPv4 } from 'node:net';
import type { Clock } from '../base/clock.ts';
import type { MetadataClient } from './metadata.ts';

/** The address changes when someone associates an Elastic IP address with the instance. */
const POLL_MS = 60_000;

/** Follows the instance's public IPv4 address. While the metadata service fails, the last known address stands. */
export function followPublicAddress(metadata: MetadataClient, clock: Clock) {
  let address: string | undefined;
  return {
    current: (): string | undefined => address,
    /** Polls until `signal` aborts. */
    async run(signal: AbortSignal): Promise<void> {
      try {
        for (; ; await clock.sleep(POLL_MS, signal)) {
          const read = await metadata.read('meta-data/public-ipv4', signal);
          if (read.ok) address = read.value !== null && isIPv4(read.value) ? read.value : undefined;
        }
      } catch (error) {
        if (!signal.aborted) throw error;
      }
    },
  };
}
