import type { Clock } from '../../base/clock.ts';
import { CliError } from '../../base/exit.ts';
import { isNewerMinor } from '../../base/versions.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { SKEP } from '../../model/commands.ts';
import { MANAGERS } from '../../model/ids.ts';
import type { Files } from '../../model/installed/file-set.ts';
import { usesSops } from '../../spec-files/delivery/cluster-files.ts';
import { gitSourceIn } from '../../spec-files/delivery/git/source.ts';
import { findCopies, type Managers } from './find-copies.ts';
import { missingPrerequisites, otherProcessor } from './prerequisites.ts';
import { surveyServers } from './survey.ts';

/** An earlier leader demotes its own manager before a successor has the files. */
const FIRST_VERSION_WITH_HANDOVER = '0.13';

interface Push {
  /** The manager that receives the spec. */
  readonly leader: string;
  readonly spec: ClusterSpec;
  /** The pushed layer that it has now. */
  readonly pushed: Files;
}

/**
 * Checks a spec that keeps none of the present managers. Rejects if a copy is too old to hand over.
 * @returns why the leader cannot install skep on the new managers. Empty for any other spec
 */
export async function judgeHandover(
  managers: Managers,
  { leader, spec: { spec }, pushed }: Push,
  context: { readonly clock: Clock },
): Promise<readonly string[]> {
  const { cluster } = managers;
  const entries = spec.hosts?.machines ?? [];
  // An entry without a pool keeps the role that its server has.
  const stays = (machine: string): boolean =>
    entries.some(({ name, pool }) => name === machine && (pool ?? MANAGERS) === MANAGERS);
  if (stays(leader)) return [];
  const { best } = await findCopies(managers, context);
  const present = best?.report?.copies ?? [];
  // A copy that knows no registered copies has no lease to read, and so publishes nothing.
  if (present.length === 0 || present.some(({ machine }) => stays(machine))) return [];
  const old = present.find(({ version }) => isNewerMinor(FIRST_VERSION_WITH_HANDOVER, version));
  if (old)
    throw new CliError(
      `This spec keeps none of the present managers, and skep ${old.version} on ${old.machine} cannot hand the controller over to a new one. Nothing was sent. Upgrade it first, without undoing your edit: ${SKEP.install(cluster)}`,
    );

  const successors = entries.filter(({ pool }) => pool === MANAGERS);
  const [{ reached, unreachable }, own] = await Promise.all([
    surveyServers(managers, successors),
    surveyServers(managers, [{ name: leader, ssh: leader, address: null }]),
  ]);
  const target = own.reached[0]?.target;
  const needs = { cluster, usesSops: usesSops(pushed), usesGit: gitSourceIn(pushed) !== null };
  return [
    ...unreachable.map(({ reason }) => reason),
    ...reached.flatMap((server) => [
      // The controller installs Docker on a server that has none.
      ...missingPrerequisites(server, { ...needs, hasStacks: !!spec.stacks?.length && server.dockerClient !== null }),
      ...(target ? otherProcessor(server, target) : []),
    ]),
  ];
}
