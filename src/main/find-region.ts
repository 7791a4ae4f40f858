import { readFile } from 'node:fs/promises';
import { CliError } from '../base/exit.ts';
import type { OpenRegionOptions, RegionClient } from '../local-aws/client/region.ts';
import { ACCESS_KEY, cloudFormationCaller } from './call-region.ts';
import { addressFile, type RegionDeps, serveRegion } from './run-region.ts';

/** A process that has just locked the region's directory responds within this time. */
const CONNECT_TIMEOUT_MS = 10_000;
const RETRY_MS = 100;

/** Connects to the region that another process is serving, or opens it. Takes over if that process exits. */
export async function findRegion(
  options: OpenRegionOptions,
  deps: RegionDeps,
  signal: AbortSignal,
): Promise<RegionClient> {
  const { clock } = deps;
  let server = await serveRegion(options, deps, signal);
  let url = server?.url ?? (await readAddress(options));

  async function send(request: RequestInit): Promise<Response> {
    for (
      const deadline = clock.monotonic() + CONNECT_TIMEOUT_MS;
      clock.monotonic() < deadline;
      await clock.sleep(RETRY_MS, signal)
    ) {
      const response = url && (await fetch(url, request).catch(() => null));
      if (response) return response;
      server ??= await serveRegion(options, deps, signal);
      url = server?.url ?? (await readAddress(options));
    }
    throw new CliError(`Another process is using the stacks in ${options.directory}, and does not respond.`);
  }

  return {
    accessKey: ACCESS_KEY,
    get url() {
      return url;
    },
    get isInProcess() {
      return server !== null;
    },
    call: cloudFormationCaller(send, options.name),
    close: async () => server?.close(),
  };
}

/** Returns an empty string if the address file is not written yet. */
const readAddress = (options: OpenRegionOptions): Promise<string> =>
  readFile(addressFile(options), 'utf8').catch(() => '');
