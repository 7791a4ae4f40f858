import type { ProviderKind } from '../ids.ts';
import { TRAITS } from '../provider-traits.ts';
import { nodeAt, type Path, pathText } from './document-path.ts';
import type { Located } from './locate.ts';
import { pathsAt, type ReportErrorAt, textsAt } from './raw-document.ts';

/** Let's Encrypt issues 50 certificates a week for one domain, and all routes may be new at once. */
const MAX_ROUTES = 50;

export function validateRoutes(root: Located, provider: ProviderKind, reportAt: ReportErrorAt): void {
  const acme = ['spec', 'https', 'acme'];
  const hasAccount = nodeAt(root, acme) !== null;
  if (hasAccount && TRAITS[provider].usesLocalEngine && nodeAt(root, [...acme, 'directory']) === null)
    reportAt(acme, `provider ${provider} requires directory, because a public authority cannot reach its nodes`);
  const routes = pathsAt(root, ['spec', 'stacks']).flatMap((stack) => pathsAt(root, [...stack, 'routes']));
  const firstPaths = new Map<string, Path>();
  for (const [index, route] of routes.entries()) {
    if (index === MAX_ROUTES) reportAt(route, `too many routes (allowed: at most ${MAX_ROUTES} in a cluster)`);
    if (!hasAccount && nodeAt(root, [...route, 'certificate']) === null)
      reportAt(
        route,
        "needs a certificate: set spec.https.acme.email, which accepts the terms of Let's Encrypt, or name your own in certificate",
      );
    for (const { path, text } of textsAt(root, [...route, 'host'])) {
      const first = firstPaths.get(text);
      const stack = first && nodeAt(root, [...first.slice(0, 3), 'name'])?.value;
      if (first)
        reportAt(path, `duplicate ${JSON.stringify(text)} (first used at ${pathText(first)}, by stack ${stack})`);
      else firstPaths.set(text, path);
    }
  }
}
