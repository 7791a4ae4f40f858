import { relative } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { stringify } from 'yaml';
import { isSopsEncrypted } from '../../compose/sops.ts';
import { isEncrypted, publishedPortsOf } from '../../compose/stack-exposure.ts';
import { SKEP, withName } from '../../model/commands.ts';
import { isOpenDatabase } from '../../model/exposure/port-reach.ts';
import { withImageLabels } from '../../model/image-names.ts';
import { UNKNOWN_DIGEST } from '../../operations/deploy/choose-builds.ts';
import { describeDataLocation } from '../../operations/deploy/data-location.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';
import { describeExposure, describeRouteExposure } from '../../operations/deploy/exposure.ts';
import type { StackPreview } from '../../operations/deploy/preview.ts';
import { withoutResults } from '../../operations/deploy/release/result-fields.ts';
import type { PlannedServiceChange } from '../../operations/deploy/service-changes.ts';
import { CURRENT_EDITION } from '../../operations/deploy/stack-entry.ts';
import { nameList, plural } from '../../report/words.ts';
import { describeGaps } from './describe-gaps.ts';
import { describeProfiles } from './describe-profiles.ts';
import { describeRelease, imageLabelsIn } from './describe-release.ts';
import { describeRouteChanges } from './describe-routes.ts';
import { describeStops } from './describe-stops.ts';
import { describeStorage, hasOneNode } from './describe-storage.ts';

/** What `skep deploy` prints before its question. Pure. @param show how the operator would write a path */
export function describePlan(
  plan: DeployPlan,
  preview: StackPreview | null,
  show: (path: string) => string,
  isTerminal: boolean,
): readonly string[] {
  const { located, project, data } = plan;
  const isAboutPorts = plan.request.open.length > 0 || (plan.request.routes ?? []).length > 0;
  const labels = imageLabelsIn(plan);
  const lines = [
    ...describeServices(plan, preview),
    ...(project.existing ? describeRelease(plan, show) : []),
    ...section(
      `${project.existing ? 'Changes to its' : 'Its'} entry in ${show(located.file.path)}:`,
      describeEntry(plan),
    ),
    ...section('Builds:', plan.builds.privileges ?? []),
    ...section(
      'Images to push. A service restarts for its image only if the push yields a new digest:',
      plan.builds.targets.flatMap(({ pushTo }) => pushTo ?? []),
    ),
    ...section(`Files in ${show(plan.release ? project.source : project.home)}:`, describeFiles(plan, preview)),
    ...section('External networks to create:', plan.inspection?.missingNetworks ?? []),
    ...section('Health checks:', [...(plan.inspection?.healthChecks ?? []), ...plan.probeNotes]),
    ...section('Releases:', describeGaps(plan, preview, isTerminal)),
    ...section('On a swarm:', project.existing ? [] : swarmNotes(plan)),
    ...editionAdvice(plan),
    // What may change the operator's answer comes last, next to the question.
    ...section(
      'These directories become new, empty volumes on one node. If a server already has their data, follow docs/guides/from-compose.md:',
      data.added,
    ),
    ...section('Storage:', [...describeStorage(plan), ...(project.existing ? [] : describeDataLocation(plan))]),
    ...section('Stops:', describeStops(plan)),
    ...section('Profiles:', describeProfiles(plan, preview)),
    ...section('Ports:', describePorts(plan)),
    ...section('Routes:', describeRouteChanges(plan)),
    ...section('Ports of the routes:', isAboutPorts ? describeRouteExposure(plan.stack.routes, plan.spec) : []),
    ...(project.existing ? [] : ['', ...describeRelease(plan, show)]),
    ...section('Warnings:', [...describeWarnings(plan, show), ...describeUnreachable(plan)]),
    ...section('The controller will hold this deployment:', preview?.holds ?? []),
    '',
  ].map((line) => withImageLabels(line, labels).replaceAll(UNKNOWN_DIGEST, 'NEW_DIGEST'));
  // Empty lines separate the many sections of a first deployment.
  return lines.filter((line, index) => line !== '' || (!project.existing && lines[index - 1] !== ''));
}

const section = (title: string, lines: readonly string[]): readonly string[] =>
  lines.length === 0 ? [] : ['', title, ...lines.map((line) => `  ${line}`)];

const ACTIONS: Readonly<Record<PlannedServiceChange['action'], (service: string) => string>> = {
  create: (service) => `create ${service}`,
  restart: (service) => `restart ${service}`,
  update: (service) => `update ${service} without a restart`,
  run: (service) => `run ${service} again`,
  remove: (service) => `remove ${service}`,
};

function describeServices({ project, services }: DeployPlan, preview: StackPreview | null): readonly string[] {
  const summary = `Stack ${project.name} has ${plural(services.length, 'service')}: ${nameList(services)}.`;
  if (!preview)
    return [
      project.existing ? `${summary} Which of them change is unknown, because the status has no observation.` : summary,
    ];
  // The summary of a new stack names all that is created.
  const changes = preview.changes.filter(({ action, reason }) => project.existing || action !== 'create' || reason);
  if (changes.length === 0) return [project.existing ? `${summary} None of them changes.` : summary];
  const lines = changes.map(({ service, action, reason }) => `${ACTIONS[action](service)}${reason && `: ${reason}`}`);
  const title = preview.holds.length > 0 ? 'Changes, once the hold is cleared:' : 'Changes:';
  return [...(project.existing ? [] : [summary]), ...section(title, lines)];
}

function describeEntry({ entry, release, project: { existing } }: DeployPlan): readonly string[] {
  // The changes of the services name the images.
  const { built: _, ...choices } = release ? withoutResults(entry) : entry;
  // No directory has these paths of a release, so `describeFiles` names the project's files instead.
  const omitted = release && !existing ? ['compose', 'env'] : [];
  const changed = Object.entries(choices).filter(
    ([field, value]) =>
      value !== undefined && !omitted.includes(field) && !isDeepStrictEqual(Reflect.get(existing ?? {}, field), value),
  );
  if (changed.length === 0) return [];
  const fields = Object.fromEntries(changed);
  return stringify(existing ? fields : [fields], { lineWidth: 0 })
    .trimEnd()
    .split('\n');
}

function describeFiles({ project, git, copy, release }: DeployPlan, preview: StackPreview | null): readonly string[] {
  const nameOf = (path: string): string => relative(project.home, path);
  const listed = (label: string, names: readonly string[] = [], limit = Number.POSITIVE_INFINITY) =>
    names.length === 0 ? [] : [`${label}: ${nameList(names, limit)}`];
  const isWritten = (path: string): boolean => copy?.write.some((file) => file.path === path) ?? false;
  const ignored = [...git.ignored].filter(
    ([path]) => !release && (!project.existing || isWritten(path) || !project.manifest.has(path)),
  );
  // An unused file may be why nothing changes.
  const unused = preview?.changes.length ? [] : project.found.compose.filter((path) => !project.compose.includes(path));
  const isEncrypted = copy?.edited.some((path) => isSopsEncrypted(copy.seen.get(path) ?? Buffer.alloc(0)));
  const read = release && !project.existing ? [...project.compose, ...(project.env ? [project.env] : [])] : [];
  return [
    ...listed('read', read.map(nameOf)),
    ...listed(
      'copy',
      copy?.write.map(({ path }) => nameOf(path)),
    ),
    ...listed('remove', copy?.remove.map(nameOf)),
    ...listed('not used, unless you name it with --file', unused.map(nameOf)),
    ...listed(
      'keep out of git',
      ignored.map(([path, reason]) => `${nameOf(path)} (${reason})`),
    ),
    ...listed('new to git, so check them for secrets before you commit', git.untracked.map(nameOf), 30),
    ...listed('changed since skep copied them, and those changes will be lost', copy?.edited.map(nameOf)),
    ...(isEncrypted ? ["To keep a file encrypted, run sops on the project's file instead of its copy."] : []),
  ];
}

/** Warnings that repeat on every run would hide a new one. */
function describeWarnings(
  { warnings, previous, located, project, release }: DeployPlan,
  show: (path: string) => string,
): readonly string[] {
  const withoutPositions = (warning: string): string => warning.replace(/:\d+:\d+/g, '');
  // skep 0.8 did not show all the warnings that its copy has now.
  const known = new Set(project.hasOrigin ? previous?.notices.map(withoutPositions) : []);
  const cluster = located.document.name ?? '';
  const fresh = warnings.flatMap((warning) => (known.has(withoutPositions(warning)) ? [] : withName(warning, cluster)));
  const count = warnings.length - fresh.length;
  // The specs directory has no files of a released stack to validate.
  const command = release ? SKEP.explain(cluster) : SKEP.validate(show(located.file.path));
  const earlier = `${plural(count, 'earlier warning')} still ${count === 1 ? 'applies' : 'apply'}: ${command}`;
  return count === 0 ? fresh : [...fresh, earlier];
}

/** A port is new too if other clients can reach it now. A database that others can reach is listed in every run. */
function describePorts({ ports, previous, current, spec }: DeployPlan): readonly string[] {
  const known = (previous ? publishedPortsOf(previous.file) : []).map((port) =>
    describeExposure([port], current).join(),
  );
  return describeExposure(
    ports.filter((port) => isOpenDatabase(port, spec) || !known.includes(describeExposure([port], spec).join())),
    spec,
  );
}

/** For a stack's first deployment. */
const swarmNotes = ({ ports, spec, rendered }: DeployPlan): readonly string[] => [
  ...(ports.every(({ isHostMode }) => isHostMode)
    ? []
    : ['The routing mesh gives every client a private address, so do not let the application trust private ranges.']),
  ...(hasOneNode(spec) || isEncrypted(rendered.file)
    ? []
    : ['Traffic between services crosses the network between the nodes unencrypted.']),
];

/** For a stack's first deployment. Over a network that it shares by name, another stack's proxy may reach it. */
function describeUnreachable({ project, ports, stack, rendered }: DeployPlan): readonly string[] {
  const networks = (rendered.file.networks ?? {}) as Record<string, { external?: unknown; name?: string } | null>;
  const isShared = Object.entries(networks).some(
    ([key, network]) => network?.external || (network?.name ?? `${stack.name}_${key}`) !== `${stack.name}_${key}`,
  );
  if (project.existing || ports.length > 0 || stack.routes?.length || isShared) return [];
  return [
    `Nothing can reach ${stack.name} from outside, because it has no route and publishes no port. To serve it over HTTPS, add --route HOST=SERVICE:PORT.`,
  ];
}

function editionAdvice({ stack, olderController }: DeployPlan): readonly string[] {
  if (stack.edition !== undefined) return [];
  const how = `run this command with --edition ${CURRENT_EDITION}, which lists the services that would restart before it asks`;
  return [
    '',
    `Stack ${stack.name} has the defaults of skep 0.8. For the current ones, ${how}.`,
    ...(olderController ? [olderController] : []),
  ];
}
