import { dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { badInput } from '../../base/exit.ts';
import { appendTo, changeText } from '../../spec-files/change-spec.ts';
import { documentValueIn, patchText } from '../../spec-files/yaml-edit/patch-text.ts';
import type { DeployDraft, EntryFields } from './deploy-plan.ts';
import { pathsFrom } from './locate-project.ts';
import { profilesOf } from './profiles.ts';
import { withoutResults } from './release/result-fields.ts';
import { routesWith } from './route-flags.ts';
import { assertRoutesFit, withAcmeAccount } from './routes.ts';

/** The stack's entry in the cluster spec. Pure. */

/** The edition of a new entry. */
export const CURRENT_EDITION = 2;

/** The fields that `skep deploy` sets. A choice of an earlier run stays unless the request replaces it. */
export function entryOf({
  request,
  located,
  current,
  project,
  builds,
  data,
  olderController,
  release,
}: Omit<DeployDraft, 'entry'>): EntryFields {
  const { name, existing } = project;
  const { compose, env } = pathsFrom(dirname(located.file.path), project);
  const profiles = profilesOf(request, existing);
  const routes = routesWith(existing?.routes, request);
  assertRoutesFit(name, routes, current);
  if (request.edition !== undefined && olderController !== null)
    throw badInput(`--edition needs skep 0.9. ${olderController} Nothing was written.`);
  // An existing entry keeps its defaults, because new ones restart services.
  const hasNewDefaults = !existing && olderController === null;
  const edition = request.edition ?? (hasNewDefaults ? CURRENT_EDITION : existing?.edition);
  // The release records a `.env` that appears later. Nobody would commit a pipeline's change of the entry.
  const isEnvImplied = release && existing?.env === null && request.envFile === undefined;
  return {
    name,
    format: 'Compose',
    ...(edition !== undefined && { edition }),
    ...(release && { released: true }),
    compose,
    ...(env !== null && !isEnvImplied && { env }),
    ...((profiles || existing?.profiles) && { profiles }),
    ...(data.paths.length > 0 && { data: [...data.paths] }),
    ...((Object.keys(builds.built).length > 0 || existing?.built) && { built: builds.built }),
    ...(builds.pushTo.length > 0 && { pushTo: [...builds.pushTo] }),
    ...((routes.length > 0 || existing?.routes) && { routes }),
    ...(request.registryAuth && { registryAuth: true }),
    ...(hasNewDefaults && { onFailure: 'Rollback' }),
  };
}

/** The text of the spec file with this entry. Leaves the entry's other fields, and all other entries, as they are. */
export function specTextWith({ request, located, current, release }: DeployDraft, fields: EntryFields): string {
  const entry = release ? withoutResults(fields) : fields;
  const written = located.document.spec ?? current;
  const stacks = written.spec.stacks ?? [];
  const index = stacks.findIndex(({ name }) => name === entry.name);
  const before: Readonly<Record<string, unknown>> | undefined = stacks[index];
  const changes = Object.entries(entry).flatMap(([field, value]) =>
    value === undefined || isDeepStrictEqual(before?.[field], value)
      ? []
      : { path: `spec.stacks[${index}].${field}`, value },
  );
  const text = before
    ? changeText(located.file.text, request.cluster, changes).text
    : appendTo(located.file.text, request.cluster, 'spec.stacks', [entry]);
  const dropsProfiles = before?.profiles !== undefined && 'profiles' in entry && entry.profiles === undefined;
  const edited = dropsProfiles ? withoutProfiles(text, request.cluster, index) : text;
  return withAcmeAccount(edited, written, entry.routes ?? [], request.acmeEmail);
}

function withoutProfiles(text: string, cluster: string, index: number): string {
  const document = structuredClone(documentValueIn(text, cluster)) as { spec: { stacks: Record<string, unknown>[] } };
  delete document.spec.stacks[index]?.profiles;
  const edited = patchText(text, cluster, document);
  if (edited === null)
    throw badInput(
      `spec.stacks[${index}].profiles comes from a YAML anchor (&), so delete it yourself. Nothing was written.`,
    );
  return edited;
}
