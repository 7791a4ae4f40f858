import type { Hono } from 'hono';
import type { EventSink } from '../../base/events.ts';
import { authorizeForm } from '../access.ts';
import type { WebEnv } from '../dependencies.ts';
import { createPageCache } from '../page-cache.ts';
import { htmlOf } from '../parts.tsx';
import { createShell } from '../shell.ts';
import { TokenPage } from '../token-page.tsx';
import { addDeletePage } from './delete-page.tsx';
import type { LocalStacksDependencies } from './dependencies.ts';
import { addHomePage } from './home-page.tsx';
import { addLaunchPages } from './launch-routes.tsx';
import { depthOf, formOf, refuse } from './layout.tsx';
import { addReviewPage } from './review-page.tsx';
import { addStackPage } from './stack-page.tsx';

/** CloudFormation allows 200 parameters of 4,096 bytes, and URL encoding can triple them. */
const MAX_FORM_BYTES = 2_600_000;

const TOKEN_HINT =
  "These pages need a token marked act from region/web-token in skep's state directory, because a template runs as root on this machine.";

/** The pages for templates and local stacks. Each needs an `act` token, even on loopback. */
export function createLocalStacksApp(
  dependencies: LocalStacksDependencies,
  tokenFile: string,
  sink: EventSink,
): Hono<WebEnv> {
  const app = createShell({
    sink,
    tokenFile,
    tokenHint: TOKEN_HINT,
    findPeerProcess: null,
    usesPrivatePath: true,
    cache: createPageCache(dependencies.clock),
    largeBodies: { prefix: '/templates/', maxBytes: MAX_FORM_BYTES },
  });
  app.notFound((c) => refuse(c, 404, 'Perhaps the address was mistyped.'));
  app.use(async (c, next) => {
    const user = c.get('asker');
    if (user.mayAct) return next();
    return c.html(htmlOf(<TokenPage hint={TOKEN_HINT} depth={depthOf(c)} next="" user={user} />), 403);
  });

  let lastSubmission: Promise<unknown> = Promise.resolve();
  app.post('*', async (c, next) => {
    const user = authorizeForm(c.get('asker'), (await formOf(c)).get('key'));
    if (!user.ok) return refuse(c, 403, `The request was refused, because ${user.problem}.`);
    // Each submission checks a stack and then acts on it. In parallel, a discard could delete a stack that was just launched.
    const submission = lastSubmission.then(next);
    lastSubmission = submission.catch(() => {});
    return submission;
  });

  for (const addPages of [addHomePage, addLaunchPages, addReviewPage, addStackPage, addDeletePage])
    addPages(app, dependencies);
  return app;
}
