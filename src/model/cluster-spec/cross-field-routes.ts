import type { ProviderKind } from '../ids.ts';
import { TRAITS } from '../provider-traits.ts';
import { nodeAt, type Path, pathText } from './document-path.ts';
import type { Located } from './locate.ts';
import { pathsAt, type ReportErrorAt, textsAt } from './raw-document.ts';
import { CHALLENGE_PATH } from './routes-schema.ts';

export const MAX_ROUTES = 50;
/** Let's Encrypt issues 50 certificates a week for one domain, and all hosts may be new at once. */
export const MAX_HOSTS = 50;

export const isChallengePath = (path: string): boolean => `${path.toLowerCase()}/`.startsWith(CHALLENGE_PATH);

export function validateRoutes(root: Located, provider: ProviderKind, reportAt: ReportErrorAt): void {
  const acme = ['spec', 'https', 'acme'];
  const hasAccount = nodeAt(root, acme) !== null;
  if (hasAccount && TRAITS[provider].usesLocalEngine && nodeAt(root, [...acme, 'directory']) === null)
    reportAt(acme, `provider ${provider} requires directory, because a public authority cannot reach its nodes`);
  const routes = pathsAt(root, ['spec', 'stacks']).flatMap((stack) => pathsAt(root, [...stack, 'routes']));
  for (const [index, route] of routes.entries()) {
    if (index === MAX_ROUTES) reportAt(route, `too many routes (allowed: at most ${MAX_ROUTES} in a cluster)`);
    if (!hasAccount && nodeAt(root, [...route, 'certificate']) === null)
      reportAt(
        route,
        "needs a certificate: set spec.https.acme.email, which accepts the terms of Let's Encrypt, or name your own in certificate",
      );
    validatePath(root, route, reportAt);
  }
  validateHosts(root, routes, reportAt);
}

function validatePath(root: Located, route: Path, reportAt: ReportErrorAt): void {
  const [path] = textsAt(root, [...route, 'path']);
  if (!path && nodeAt(root, [...route, 'stripPath'])?.value === true)
    reportAt([...route, 'stripPath'], 'stripPath requires path');
  if (path && pathsAt(root, [...route, 'redirectFrom']).length > 0)
    reportAt([...route, 'redirectFrom'], 'a redirect leads to a whole host: move it to the route that has no path');
  if (path && isChallengePath(path.text))
    reportAt(path.path, `the proxy answers the challenges of the certificate authority below ${CHALLENGE_PATH}`);
}

/** A host redirects, or belongs to one stack, whose routes for it have different paths and the same certificate. */
function validateHosts(root: Located, routes: readonly Path[], reportAt: ReportErrorAt): void {
  const uses = routes.flatMap((route) => {
    const valueAt = (field: string) => nodeAt(root, [...route, field])?.value;
    const shared = {
      stack: nodeAt(root, [...route.slice(0, 3), 'name'])?.value,
      prefix: String(valueAt('path') ?? '').toLowerCase(),
      certificate: valueAt('certificate'),
    };
    return ['host', 'redirectFrom'].flatMap((field) =>
      textsAt(root, [...route, field]).map((item) => ({ ...item, ...shared, isRedirect: field !== 'host' })),
    );
  });
  const hosts = new Set<string>();
  for (const [index, use] of uses.entries()) {
    if (!hosts.has(use.text) && hosts.add(use.text).size === MAX_HOSTS + 1 && routes.length <= MAX_ROUTES)
      reportAt(use.path, `too many hosts (allowed: at most ${MAX_HOSTS} in a cluster, including redirects)`);
    const earlier = uses.slice(0, index).filter(({ text }) => text === use.text);
    const duplicate = earlier.find(
      (other) => other.stack !== use.stack || other.prefix === use.prefix || other.isRedirect || use.isRedirect,
    );
    const name = JSON.stringify(use.text + (duplicate?.prefix === use.prefix ? use.prefix : ''));
    const [first] = earlier;
    if (duplicate)
      reportAt(use.path, `duplicate ${name} (first used at ${pathText(duplicate.path)}, by stack ${duplicate.stack})`);
    else if (first && first.certificate !== use.certificate)
      reportAt(use.path, `the routes of a host must have the same certificate, and ${pathText(first.path)} differs`);
  }
}
