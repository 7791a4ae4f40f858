import { readFile } from 'node:fs/promises';
import type { OpenRegionOptions, Region } from '../cli/cloudformation/region.ts';
import { Refusal } from '../cli/exit.ts';
import { ACCESS_KEY, cloudFormationCaller } from './ask-region.ts';
import { addressFile, holdRegion, type RegionNeeds } from './run-region.ts';

/** A process that has just locked the region's directory responds within this time. */
const CONNECT_TIMEOUT_MS = 10_000;
const RETRY_MS = 100;

/** Connects to the region that another process is serving, or opens it. Takes over if that process exits. */
export async function findRegion(place: OpenRegionOptions, needs: RegionNeeds, signal: AbortSignal): Promise<Region> {
  const { clock } = needs;
  let held = await holdRegion(place, needs, signal);
  let url = held?.url ?? (await readAddress(place));

  async function send(request: RequestInit): Promise<Response> {
    for (
      const end = clock.monotonic() + CONNECT_TIMEOUT_MS;
      clock.monotonic() < end;
      await clock.sleep(RETRY_MS, signal)
    ) {
      const response = url && (await fetch(url, request).catch(() => null));
      if (response) return response;
      held ??= await holdRegion(place, needs, signal);
      url = held?.url ?? (await readAddress(place));
    }
    throw new Refusal(`Another process is using the stacks in ${place.directory}, and does not respond.`);
  }

  return {
    accessKey: ACCESS_KEY,
    get url() {
      return url;
    },
    get isHere() {
      return held !== null;
    },
    ask: cloudFormationCaller(send, place.name),
    close: async () => held?.close(),
  };
}

/** Returns an empty string if the address file is not written yet. */
const readAddress = (place: OpenRegionOptions): Promise<string> => readFile(addressFile(place), 'utf8').catch(() => '');
