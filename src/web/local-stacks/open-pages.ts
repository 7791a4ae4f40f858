import { fileURLToPath } from 'node:url';
import { describeError, describeEvent } from '../../base/events.ts';
import { createTemplateCatalog } from '../../local-aws/client/template-catalog.ts';
import type { WebAddress } from '../../model/web-address.ts';
import { firstToken } from '../access.ts';
import { tokenFile } from '../authentication.tsx';
import { linkWithToken, listen } from '../listen.ts';
import type { Web } from '../open-web.ts';
import { createLocalStacksApp } from './app.tsx';
import type { LocalStacksDependencies } from './dependencies.ts';

const EXAMPLES = fileURLToPath(new URL('../../../manifests/templates', import.meta.url));

interface PagesOptions extends Omit<LocalStacksDependencies, 'listTemplates'> {
  readonly address: WebAddress;
  /** The region's directory. It has its own token file, because a controller's token must not grant root on this machine. */
  readonly directory: string;
  /** The absolute path of the user's templates, if any. */
  readonly templates: string | undefined;
  /** The name for a new token. */
  readonly user: string;
  log(line: string): void;
}

/** Serves the pages for templates and local stacks. Rejects if the address is in use. */
export async function openLocalStackPages(options: PagesOptions): Promise<Web & { readonly tokenFile: string }> {
  const { address, directory, templates, user, log, ...dependencies } = options;
  const file = tokenFile(directory);
  const token = await firstToken(file, user);
  const listTemplates = createTemplateCatalog(templates ? [templates, EXAMPLES] : [EXAMPLES], options.region);
  const app = createLocalStacksApp({ ...dependencies, listTemplates }, file, {
    emit(code, data) {
      // A shutdown aborts the requests in progress.
      if (!options.signal.aborted) log(describeEvent(code, data));
    },
  });
  const server = await listen(app, address, (error) => log(describeError(error)));
  return { ...server, link: linkWithToken(server.url, token), tokenFile: file };
}
