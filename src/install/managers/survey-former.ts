import type { HostEntry } from '../../model/cluster-spec/hosts-schema.ts';
import type { Managers } from './find-copies.ts';
import { formerManagers } from './last-managers.ts';
import { type ManagerSurvey, surveyServers } from './survey.ts';

/**
 * Surveys the declared servers, and the former managers that still have a copy of skep for this swarm. `unreachableFormer`
 * has the former managers that do not respond.
 */
export async function surveyWithFormerManagers(
  managers: Managers & { readonly machines: readonly HostEntry[] },
): Promise<ManagerSurvey & { readonly unreachableFormer: ManagerSurvey['unreachable'] }> {
  const [declared, former] = await Promise.all([
    surveyServers(managers, managers.machines, { withOwner: true }),
    formerManagers(managers).then((entries) => surveyServers(managers, entries, { withOwner: true })),
  ]);
  const known = declared.reached.flatMap(({ swarmManagers }) => swarmManagers);
  // A cluster of the same name may have been created on other servers since.
  const isInOtherSwarm = (ids: readonly string[]): boolean =>
    ids.length > 0 && known.length > 0 && !ids.some((id) => known.includes(id));
  const retiring = former.reached.filter(
    ({ copy, swarmManagers }) => copy?.config?.cluster === managers.cluster && !isInOtherSwarm(swarmManagers),
  );
  return { ...declared, reached: [...declared.reached, ...retiring], unreachableFormer: former.unreachable };
}
