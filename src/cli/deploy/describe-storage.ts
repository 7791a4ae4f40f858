import type { RenderedStack } from '../../compose/rendered-stack.ts';
import { isSystemPath } from '../../model/data/admission.ts';
import { colocatedUsers, isFreelyPlaced } from '../../model/data/colocation.ts';
import { declaredUserOf } from '../../model/data/data-users.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';
import { nameList } from '../../report/words.ts';

/** What the plan of `skep deploy` says about the nodes' disks. Pure. */
export function describeStorage({ project, stack, rendered, previous }: DeployPlan): readonly string[] {
  const users = rendered.desired.services.map((service) => declaredUserOf(stack.name, service));
  const isNew = !project.existing && (stack.edition ?? 1) >= 2;
  const placed = users.flatMap((user) => (user.isGlobal || isFreelyPlaced(user) ? [] : user.mounts));
  const keys = (isNew ? colocatedUsers(users) : [])
    .filter(({ writes }) => !writes.some((source) => placed.includes(source)))
    .map(({ name }) => name.slice(stack.name.length + 1));
  const binds = bindsOf(rendered).filter((path) => !previous || !bindsOf(previous).includes(path));
  return [
    ...(keys.length > 0
      ? [`The data of ${nameList(keys)} stays on one node, if one has room. Losing that node stops the application.`]
      : []),
    ...(binds.length > 0
      ? [
          `Unlike Compose, Swarm does not create ${nameList(binds)}. A task starts only on a node that has the paths that it binds.`,
        ]
      : []),
  ];
}

const bindsOf = ({ file }: RenderedStack): readonly string[] => [
  ...new Set(
    Object.values(file.services)
      .flatMap(({ volumes = [] }) => volumes)
      .flatMap(({ type, source = '' }) => (type === 'bind' && !isSystemPath(source) ? source : [])),
  ),
];
