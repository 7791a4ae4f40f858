import { dirname } from 'node:path';
import type { Caller } from '../../base/caller.ts';
import { badInput } from '../../base/exit.ts';
import { runProgram } from '../../base/run-program.ts';
import { diskEntries } from '../../compose/project/entries.ts';
import { renderProject } from '../../compose/render-project.ts';
import type { RenderedStack } from '../../compose/rendered-stack.ts';
import { createSopsDecryptor } from '../../compose/sops.ts';
import { checkSpec } from '../../spec-files/save-spec.ts';
import { checkPlan } from './check-plan.ts';
import type { DeployDraft, DeployPlan } from './deploy-plan.ts';
import { publishedPortsOf } from './exposure.ts';
import { isFromSource, listedFilesOf, pathsFrom, relativePath, sourcePathOf } from './locate-project.ts';
import { withOpenPorts } from './open-ports.ts';
import { planGit } from './private-files.ts';
import { planCopy } from './project-copy.ts';
import { projectWarnings } from './project-warnings.ts';
import { specTextWith } from './stack-entry.ts';

/** Renders and checks a draft, and works out what to write. Writes nothing, so it can run again with another `entry`. */
export async function planDeployment(draft: DeployDraft, caller: Caller): Promise<DeployPlan> {
  const { located, project, data, decrypt, translate } = draft;
  const { home, existing, read } = project;
  const specDirectory = dirname(located.file.path);
  const local = {
    ...parse(draft, specTextWith(draft, draft.entry)).stack,
    ...pathsFrom(home, project),
    privateFiles: [],
  };
  const result = await renderProject(
    local,
    { directory: home, read, run: runProgram, decrypt, translate },
    caller.signal,
  );
  if (!result.ok) {
    const problem =
      result.isEnvMissing && project.env ? `${sourcePathOf(project, project.env)} does not exist` : result.problem;
    throw badInput([...(result.errors ?? [problem]), ...data.errors, 'Nothing was written.'].join('\n'));
  }
  if (data.errors.length > 0) throw badInput([...data.errors, 'Nothing was written.'].join('\n'));
  const rendered = result.value;

  const git = await planGit(draft, translate(local).files, caller);
  const copied = git.files.filter(({ path }) => isFromSource(project, path));
  const copy = project.source === home ? null : await planCopy(copied, project.manifest, project.origin);
  const privateFiles = git.unversioned
    .flatMap((path) => (path === project.env ? [] : relativePath(specDirectory, path)))
    .sort();
  const entry = { ...draft.entry, ...((privateFiles.length > 0 || existing?.privateFiles) && { privateFiles }) };
  const ports = publishedPortsOf(rendered.file);
  const services = Object.keys(rendered.file.services);
  const plan: DeployPlan = {
    ...draft,
    ...parse(draft, withOpenPorts(specTextWith(draft, entry), draft, ports)),
    ...{ entry, rendered, services, ports, git, copy },
    previous: copy && (await renderCopy(draft, caller)),
    warnings: [
      ...rendered.notices,
      ...(draft.inspection?.warnings ?? []),
      ...data.warnings,
      ...git.warnings,
      ...projectWarnings(draft, git.files, copy, caller),
    ],
  };
  await checkPlan(plan, caller);
  return plan;
}

/** The plan with other names for its built images. Reads no file again, so it writes the files that were confirmed. */
export function withBuilt(plan: DeployPlan, built: Readonly<Record<string, string>>): DeployPlan {
  const entry = { ...plan.entry, built: { ...plan.entry.built, ...built } };
  return { ...plan, entry, ...parse(plan, withOpenPorts(specTextWith(plan, entry), plan, plan.ports)) };
}

function parse({ request, located, project }: DeployDraft, text: string) {
  const spec = checkSpec(located.file.shown, text, request.cluster);
  const stack = spec.spec.stacks?.find(({ name }) => name === project.name);
  if (!stack) throw new Error(`the entry of stack ${project.name} was not written`);
  return { text, spec, stack };
}

/** The stack as the last run left it. Null if there is none, or it cannot be rendered here. */
async function renderCopy({ paths, located, project }: DeployDraft, caller: Caller): Promise<RenderedStack | null> {
  const { existing, home } = project;
  if (!existing) return null;
  const stack = { ...existing, ...pathsFrom(home, listedFilesOf(located, existing)), privateFiles: [] };
  const decrypt = createSopsDecryptor(runProgram, caller.env);
  const access = { directory: home, read: diskEntries(paths.specs), run: runProgram, decrypt };
  const result = await renderProject(stack, access, caller.signal).catch(() => null);
  return result?.ok ? result.value : null;
}
