import { dirname } from 'node:path';
import type { Caller } from '../../base/caller.ts';
import { badInput } from '../../base/exit.ts';
import { runProgram } from '../../base/run-program.ts';
import { type ProjectAccess, renderProject } from '../../compose/render-project.ts';
import type { RenderedStack } from '../../compose/rendered-stack.ts';
import { publishedPortsOf } from '../../compose/stack-exposure.ts';
import { startProbesPathOf } from '../../compose/start-probes.ts';
import type { StackDeclaration } from '../../model/cluster-spec/stacks-schema.ts';
import { isSameJson } from '../../model/same-json.ts';
import { checkSpec } from '../../spec-files/save-spec.ts';
import { checkoutWarnings } from './build/incomplete-checkout.ts';
import { checkPlan } from './check-plan.ts';
import type { DeployDraft, DeployPlan, EntryFields, GitPlan } from './deploy-plan.ts';
import { specWithKeptParts } from './kept-parts.ts';
import { checkLineEndings } from './line-endings.ts';
import { isFromSource, pathsFrom, relativePath, sourcePathOf } from './locate-project.ts';
import { withOpenPorts } from './open-ports.ts';
import { planGit } from './private-files.ts';
import { chooseProbes } from './probes/choose-probes.ts';
import { readProbeSupport } from './probes/probe-support.ts';
import { planCopy } from './project-copy.ts';
import { projectWarnings } from './project-warnings.ts';
import { leftoverAdvice, releaseAdvice } from './release/advice.ts';
import { withResultsOf } from './release/result-fields.ts';
import { setupWarnings } from './setup-warnings.ts';
import { specTextWith } from './stack-entry.ts';

/** Renders and checks a draft, and works out what to write. Writes nothing, so it can run again with another `entry`. */
export async function planDeployment(draft: DeployDraft, caller: Caller): Promise<DeployPlan> {
  const { located, project, data, release } = draft;
  const { home, existing } = project;
  const specDirectory = dirname(located.file.path);
  const { stack } = parse(draft, draft.entry, specTextWith(draft, draft.entry));
  const { rendered, probeNotes } = await render(draft, stack, caller);
  const git = draft.releaseFiles ?? (await planGit(draft, draft.translate(inHome(draft, stack)).files, caller));
  const copy = release || project.source === home ? null : await copyOf(draft, git, rendered);
  const privateFiles = git.unversioned
    .flatMap((path) => (path === project.env && !release ? [] : relativePath(specDirectory, path)))
    .sort();
  const entry = { ...draft.entry, ...((privateFiles.length > 0 || existing?.privateFiles) && { privateFiles }) };
  const ports = publishedPortsOf(rendered.file);
  const services = Object.keys(rendered.file.services);
  const plan: DeployPlan = {
    ...draft,
    ...parse(draft, entry, withOpenPorts(specTextWith(draft, entry), draft, ports)),
    entry,
    rendered,
    probeNotes,
    services,
    ports,
    git,
    copy,
    previous: (await draft.running?.render()) ?? null,
    warnings: [
      ...rendered.notices,
      ...(draft.inspection?.warnings ?? []),
      ...data.warnings,
      ...git.warnings,
      ...checkoutWarnings(draft),
      ...setupWarnings(draft),
      ...checkLineEndings(draft, git.files),
      ...projectWarnings(draft, git.files, copy, caller),
    ],
  };
  await checkPlan(plan, caller);
  return plan;
}

/** The part of the plan that a build must wait for. Throws if the files cannot be loaded, but does not ask the docker client. */
export async function planFiles(draft: DeployDraft, caller: Caller): Promise<GitPlan> {
  const { stack } = parse(draft, draft.entry, specTextWith(draft, draft.entry));
  const { errors, files } = draft.translate(inHome(draft, stack));
  if (errors.size + draft.data.errors.length > 0) await render(draft, stack, caller);
  return draft.releaseFiles ?? planGit(draft, files, caller);
}

/** The plan with other names for its built images. Reads no file again, so it writes the files that were confirmed. */
export function withBuilt(plan: DeployPlan, built: Readonly<Record<string, string>>): DeployPlan {
  const entry = { ...plan.entry, built: { ...plan.entry.built, ...built } };
  return { ...plan, entry, ...parse(plan, entry, withOpenPorts(specTextWith(plan, entry), plan, plan.ports)) };
}

/** Renders the stack again if a push has given its images their digests. */
export async function withRendering(plan: DeployPlan, confirmed: DeployPlan, caller: Caller): Promise<DeployPlan> {
  if (plan.stack === confirmed.stack) return plan;
  const { rendered } = await render(plan, plan.stack, caller);
  // Only its digest shows that an image is the one that runs.
  const keepsCopy = !plan.copy || isSameJson(rendered.startProbes, plan.rendered.startProbes);
  return { ...plan, rendered, copy: keepsCopy ? plan.copy : await copyOf(plan, plan.git, rendered) };
}

function copyOf({ project, loaded }: DeployDraft, git: GitPlan, { startProbes }: RenderedStack) {
  const path = startProbesPathOf(loaded);
  const copied = git.files.filter((file) => file.path !== path && isFromSource(project, file.path));
  // An interrupted run may have left a file that the manifest does not list.
  if (startProbes || git.files.some((file) => file.path === path))
    copied.push({ path, bytes: Buffer.from(`${JSON.stringify(startProbes ?? {}, null, 2)}\n`), isPrivate: false });
  return planCopy(copied, project.manifest, project.origin);
}

const inHome = ({ project }: DeployDraft, stack: StackDeclaration): StackDeclaration => ({
  ...stack,
  ...pathsFrom(project.home, project),
  privateFiles: [],
});

async function render(draft: DeployDraft, stack: StackDeclaration, { signal }: Caller) {
  const { project, located, controller, data, decrypt, translate, release } = draft;
  const probeNotes: string[] = [];
  const access: ProjectAccess = {
    ...{ directory: project.home, read: project.read, run: runProgram, decrypt, translate },
    async chooseProbes(file, loaded, stored) {
      if (Object.values(file.services).every(({ healthcheck }) => healthcheck?.disable)) return {};
      const [previous, support] = await Promise.all([draft.running?.render(), readProbeSupport(draft, stored, signal)]);
      const { probes, notes } = chooseProbes({ draft, file, project: loaded, previous: previous?.file, support });
      probeNotes.push(...notes);
      return probes;
    },
  };
  const result = await renderProject(inHome(draft, stack), access, signal);
  if (result.ok && data.errors.length === 0) return { rendered: result.value, probeNotes };
  const problem =
    result.isEnvMissing && project.env
      ? `${sourcePathOf(project, project.env)} does not exist: create it, or name another file with --env`
      : !result.ok && result.problem;
  const errors = [...(result.errors ?? (problem ? [problem] : [])), ...data.errors];
  const copyAdvice = result.isEnvMissing ? releaseAdvice(project.name, located, controller) : '';
  const isFileMissing = result.isEnvMissing || result.missingFiles?.length;
  const advice = release && isFileMissing ? leftoverAdvice(draft) : copyAdvice;
  throw badInput(`${errors.join('\n')}\nNothing was written.${advice}`);
}

function parse(draft: DeployDraft, entry: EntryFields, text: string) {
  const { request, located, project, release } = draft;
  const spec = checkSpec(located.file.shown, text, request.cluster);
  const stack = spec.spec.stacks?.find(({ name }) => name === project.name);
  if (!stack) throw new Error(`the entry of stack ${project.name} was not written`);
  if (!release) return { text, spec: specWithKeptParts(draft, text) ?? spec, stack };
  const { env } = pathsFrom(dirname(located.file.path), project);
  return { text, spec, stack: withResultsOf({ ...stack, env }, { ...project.existing, ...entry }) };
}
