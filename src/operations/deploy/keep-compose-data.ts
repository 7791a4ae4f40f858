import { readFile } from 'node:fs/promises';
import { relative, resolve } from 'node:path';
import { confirm } from '../../base/confirm.ts';
import { CliError } from '../../base/exit.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import { describeProblem } from '../../model/problem.ts';
import { isSimulated } from '../../model/provider-traits.ts';
import { listComposeObjects } from '../containers/compose-containers.ts';
import type { DeployContext } from './deploy-context.ts';
import type { DeployDraft } from './deploy-plan.ts';
import { draftDeployment } from './draft-deployment.ts';
import { sourcePathOf } from './locate-project.ts';
import { type ComposeObjects, planTakeover, withTakeover } from './takeover-override.ts';

/**
 * Before a stack's first deployment, offers the override that keeps the data of the same project under Compose. Returns
 * the draft with that override, which is written with the deployment. Without it, the controller holds the stack.
 */
export async function keepComposeData(draft: DeployDraft, yes: boolean, context: DeployContext): Promise<DeployDraft> {
  const { request, paths, project, status, current } = draft;
  const { provider } = current.spec;
  const isDeployed = status?.status.services?.some(({ stack }) => stack === project.name);
  // skep creates the machines on AWS, and they have only a stack's containers.
  if (!status || isDeployed || request.isEmptyAccepted || isSimulated(provider) || current.spec.aws) return draft;
  const takeover = planTakeover(draft, await findComposeObjects(draft, context));
  // A project with another name may be another environment of the application, which only the operator can tell.
  if (takeover === null || (yes && takeover.project !== project.name)) return draft;
  const { services, volumes, keptPaths, replacedPaths, imagePaths } = takeover;
  context.print([
    `${takeover.node} has the Compose project ${takeover.project}. Leave it running until skep asks you to stop it.`,
    ...(replacedPaths.length > 0
      ? [`The stack gets your local ${replacedPaths.join(', ')}. If one holds data on the node, pass --data PATH.`]
      : []),
    ...(imagePaths.length > 0
      ? [
          `The stack gets its image's files at ${imagePaths.join(', ')}. If one holds data on the node, mount it in an override.`,
        ]
      : []),
  ]);
  if (services.size + volumes.size === 0) return draft;

  const path = sourcePathOf(project, project.takeoverPath);
  const shown = relative(context.cwd, path);
  const before = await readFile(path).catch(() => null);
  const text = withTakeover(before?.toString() ?? '', takeover);
  context.print([
    `This ${shown} keeps its data and versions in place:`,
    ...text.split('\n').map((line) => line && `  ${line}`),
  ]);
  const answer = yes ? 'confirmed' : await confirm(context, `Write ${shown} with this deployment?`);
  if (answer === 'no-terminal') throw new CliError('Nothing was written. In a script, pass --yes.');
  if (answer === 'declined') return draft;
  const isKept = (data: string): boolean => keptPaths.some((kept) => resolve('/', kept) === resolve('/', data));
  const data = request.data.filter((each) => !isKept(each));
  return draftDeployment({ ...request, data, takeover: { text, before } }, paths, context, draft);
}

async function findComposeObjects(
  { request: { cluster }, status }: DeployDraft,
  context: DeployContext,
): Promise<ComposeObjects> {
  const nodes = (status?.status.nodes ?? []).filter(({ state }) => state === 'ready' || state === 'leader');
  if (nodes.length === 0) return { containers: [], volumes: [] };
  const { provider } = await context.nodes();
  const results = await Promise.all(
    nodes.map(({ name }) => listComposeObjects(provider, cluster as ClusterName, name as MachineId, context)),
  );
  const found = results.flatMap((result) => {
    if (result.ok) return result.value;
    context.warn(`Cannot check for a project under Compose: ${describeProblem(result.problem)}`);
    return [];
  });
  return {
    containers: found.flatMap(({ containers }) => containers),
    volumes: found.flatMap(({ volumes }) => volumes),
  };
}
