import { once } from 'node:events';
import { describeError } from '../../base/events.ts';
import { CliError, EXIT } from '../../base/exit.ts';
import type { RegionClient } from '../../local-aws/client/region.ts';
import type { WebAddress } from '../../model/web-address.ts';
import { printable } from '../../report/printable.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';

/** The AWS API's default port plus one. */
const DEFAULT_ADDRESS: WebAddress = { host: '127.0.0.1', port: 7539 };

interface ServeOptions {
  readonly regionName: string;
  /** The region's directory. */
  readonly directory: string;
  /** The absolute path of the user's templates. */
  readonly templates: string | undefined;
  /** The address of the pages, if the user chose one. */
  readonly web: WebAddress | 'off' | undefined;
}

/** Serves the region and its pages until the command is interrupted. Scripts evaluate its standard output. */
export async function runServe(options: ServeOptions, region: RegionClient, context: CliContext): Promise<number> {
  const { url, accessKey, isInProcess } = region;
  if (!isInProcess) throw new CliError(`Another skep process is already serving these stacks at ${url}`);
  const pages = await openPages(options, region, context);
  print(context, [
    `export AWS_ENDPOINT_URL=${url} AWS_REGION=${options.regionName} AWS_DEFAULT_REGION=${options.regionName}`,
    `export AWS_ACCESS_KEY_ID=${accessKey} AWS_SECRET_ACCESS_KEY=${accessKey} AWS_SESSION_TOKEN=`,
  ]);
  printStderr(
    context,
    'Run these lines in the shell where you use aws, an SDK or skep. Serving until you press Ctrl-C.',
  );
  if (pages) {
    // The token must not end up in a log.
    const link = (context.stderr.isTTY && pages.link) || `${pages.url} (the token is in ${pages.tokenFile})`;
    printStderr(context, printable(`Templates and stacks: ${link}`));
  }
  if (!context.signal.aborted) await once(context.signal, 'abort');
  await pages?.close();
  return EXIT.success;
}

/** Only an address that the user chose fails the command, because scripts use the API without the pages. */
async function openPages({ web, ...options }: ServeOptions, region: RegionClient, context: CliContext) {
  if (web === 'off') return null;
  const { openLocalStackPages } = await import('../../web/local-stacks/open-pages.ts');
  const { clock, random, signal, env } = context;
  const log = (line: string): void => printStderr(context, printable(line));
  const user = env.USER || 'operator';
  try {
    return await openLocalStackPages({
      ...options,
      address: web ?? DEFAULT_ADDRESS,
      region,
      clock,
      random,
      signal,
      user,
      log,
    });
  } catch (error) {
    const message = `pages cannot be served: ${describeError(error)}. Specify another address with --web`;
    if (web !== undefined) throw new CliError(`The ${message}`);
    log(`Warning: the ${message}`);
    return null;
  }
}
