import { SKEP } from '../../model/commands.ts';
import { nameList } from '../../report/words.ts';
import type { DeployDraft } from './deploy-plan.ts';

/** Warnings about what a release relies on outside of its stack: the servers' identity, and a proxy on the host. Pure. */
export const setupWarnings = (draft: DeployDraft): readonly string[] => [
  ...hostKeyWarnings(draft),
  ...(draft.project.existing ? [] : proxyWarnings(draft)),
];

/** ssh uses the local spec, even if the controller's is newer. */
function hostKeyWarnings({ release, request }: DeployDraft): readonly string[] {
  const machines = release?.spec.local.document.spec?.spec.hosts?.machines ?? [];
  const names = machines.flatMap(({ name, hostKey }) => (hostKey === null ? name : []));
  if (names.length === 0) return [];
  return [
    `the spec has no hostKey for ${nameList(names)}, so a new runner sends images and secrets to whichever server answers. On your own computer, run ${SKEP.trust(request.cluster, names.join(' '))}, and commit the spec`,
  ];
}

const RECIPE = 'docs/guides/nginx.md';

function proxyWarnings({ loaded }: DeployDraft): readonly string[] {
  return [...loaded.services].flatMap(([key, { value }]) => {
    if (/(^|\/)certbot\//.test(value.image ?? ''))
      return `${key} is certbot, and a new volume has none of its certificates. If your proxy cannot start without them, remove its TLS settings and ${key}, and give it a route: see ${RECIPE}`;
    const isBehindHost = value.ports?.some(({ host_ip: address }) => address?.startsWith('127.'));
    const assets = value.volumes?.find(({ source = '' }) => /\/(static|staticfiles|media|public)$/.test(source));
    return isBehindHost && assets
      ? `if a proxy on the host served the files in ${assets.target} of ${key}, a route does not. Serve them from an nginx in the project: see ${RECIPE}`
      : [];
  });
}
