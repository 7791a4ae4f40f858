import type { StackFile } from '../../../compose/stack-file.ts';
import { traefikSetupOf } from '../../../compose/traefik.ts';
import type { NodeStatus } from '../../../model/status/node-status.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { nameList } from '../../../report/words.ts';
import { likelyNodes } from '../../containers/likely-nodes.ts';
import type { DeployDraft } from '../deploy-plan.ts';
import { translateDraft } from './proposed-stack.ts';

/** Traefik's Docker provider sees the containers of one node, so on several nodes its services need a constraint. Pure. */
export function traefikPlacementWarnings(draft: DeployDraft): readonly string[] {
  const { file, project } = translateDraft(draft);
  const setup = traefikSetupOf(project, draft.project.read);
  const nodes = draft.status?.status.nodes ?? [];
  if (setup?.provider !== 'docker' || nodes.length < 2) return [];
  const keys = [...new Set([...setup.readers, ...setup.backends])];
  const lists = keys.map((key) => constraintsOf(key, file));
  const isTogether = lists[0]?.some(
    (each) => selectsOneNode(each, nodes) && lists.every((list) => list.includes(each)),
  );
  if (keys.length < 2 || isTogether) return [];

  const nodeOf = (key: string) => likelyNodes(nodes, `${draft.project.name}_${key}`);
  const pinned = keys.filter((key) => file.services[key]?.deploy?.labels?.[LABEL.data] === 'home');
  const ready = nodes.filter(({ state }) => state === 'ready' || state === 'leader');
  const role = lists.flat().includes('node.role==manager') ? 'manager' : 'worker';
  // A service with data cannot change its node by itself.
  const [node] = [
    ...pinned.flatMap(nodeOf),
    ...keys.flatMap(nodeOf),
    ...ready.filter((each) => each.role === role),
    ...nodes,
  ];
  const constraint = lists.flat().find((each) => each.startsWith('node.hostname==')) ?? `node.hostname==${node?.name}`;
  const lacking = keys.filter((_, index) => !lists[index]?.includes(constraint));
  return [
    `Traefik's Docker provider sees only the containers of one node, and answers 404 for the others. In compose.skep.yaml, give ${nameList(lacking, Number.POSITIVE_INFINITY)} this: deploy: {placement: {constraints: [${constraint}]}}`,
  ];
}

const constraintsOf = (key: string, { services }: StackFile): readonly string[] =>
  (services[key]?.deploy?.placement?.constraints ?? []).map((constraint) => constraint.replace(/\s+/g, ''));

/** A node label may select several nodes, but is the usual way to name one. */
const selectsOneNode = (constraint: string, nodes: readonly NodeStatus[]): boolean =>
  /^node\.(hostname|id|labels\.[^=!]+)==/.test(constraint) ||
  nodes.filter(({ role }) => constraint === `node.role==${role}`).length === 1;
