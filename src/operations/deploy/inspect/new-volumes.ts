import { confirm } from '../../../base/confirm.ts';
import { CliError } from '../../../base/exit.ts';
import { ON_SERVER } from '../../../model/commands.ts';
import { nameList } from '../../../report/words.ts';
import { likelyNodes } from '../../containers/likely-nodes.ts';
import type { DeployContext } from '../deploy-context.ts';
import type { DeployPlan } from '../deploy-plan.ts';
import { observedServices } from '../observed-stack.ts';
import { mayBeRunning } from './proposed-stack.ts';

/** A running service that gets a named volume for an image's `VOLUME` loses the files that its task has there. */

interface ImageVolume {
  readonly key: string;
  readonly path: string;
  /** The volume's name in Docker. */
  readonly name: string;
  /** The service does not mount it yet. */
  readonly isNew: boolean;
}

/** The volumes that the plan's stack has only because of `imageVolumes`. Pure. */
export function imageVolumesOf({
  stack,
  rendered,
  previous,
  project,
  status,
  loaded,
}: DeployPlan): readonly ImageVolume[] {
  const live = observedServices(status);
  return Object.entries(stack.imageVolumes ?? {}).flatMap(([key, paths]) =>
    (rendered.file.services[key]?.volumes ?? []).flatMap(({ type, source = '', target = '' }) => {
      const isDeclared = loaded.services
        .get(key)
        ?.value.volumes?.some((mount) => mount.target === target && !mount.isRelative);
      if (type !== 'volume' || !paths.includes(target) || isDeclared) return [];
      const name = rendered.file.volumes?.[source]?.name ?? `${stack.name}_${source}`;
      // An earlier run may have written the path, and then have been held.
      const isMounted = live
        ? live.some((service) => service.name === `${stack.name}_${key}` && service.localData.includes(name))
        : project.existing?.imageVolumes?.[key]?.includes(target) ||
          previous?.file.services[key]?.volumes?.some((mount) => mount.source === source);
      return { key, path: target, name, isNew: !isMounted };
    }),
  );
}

const emptiedVolumesOf = (plan: DeployPlan): readonly ImageVolume[] =>
  imageVolumesOf(plan).filter(({ key, isNew }) => isNew && mayBeRunning(plan, key));

/** For the plan. Pure. */
export const describeEmptiedVolumes = (plan: DeployPlan): readonly string[] =>
  emptiedVolumesOf(plan).map(({ key, path }) => {
    const service = `${plan.stack.name}_${key}`;
    const [node] = likelyNodes(plan.status?.status.nodes ?? [], service);
    return `${key} starts with an empty ${path}, because that path gets a new volume, and Swarm deletes the present files with the task. To save them first, run on ${node?.name ?? 'its node'}: ${ON_SERVER.copyFromTask(service, path)}`;
  });

/** Throws unless the operator agrees. With `--yes`, the plan's line is all. */
export async function confirmEmptiedVolumes(plan: DeployPlan, context: DeployContext): Promise<void> {
  const emptied = emptiedVolumesOf(plan).map(({ key, path }) => `${path} of ${key}`);
  if (emptied.length === 0 || !plan.request.isPrompted) return;
  const answer = await confirm(context, `Discard the present files in ${nameList(emptied, Number.POSITIVE_INFINITY)}?`);
  if (answer !== 'confirmed')
    throw new CliError(`Nothing was written.${answer === 'no-terminal' ? ' In a script, pass --yes.' : ''}`);
}
