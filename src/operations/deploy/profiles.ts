import { badInput } from '../../base/exit.ts';
import type { Project } from '../../compose/project/load-project.ts';
import type { StackDeclaration } from '../../model/cluster-spec/stacks-schema.ts';
import { SKEP } from '../../model/commands.ts';
import { nameList } from '../../report/words.ts';
import type { DeployDraft, DeployRequest } from './deploy-plan.ts';

/** Under Compose, `--profile` lasts for one command. In a stack's entry it stays, and replaces `COMPOSE_PROFILES`. Pure. */

/** The entry's `profiles` after this run. `--profile ''` deletes the field. */
export function profilesOf({ profiles }: DeployRequest, existing: StackDeclaration | undefined): string[] | undefined {
  if (profiles.length === 0) return existing?.profiles;
  const named = profiles.filter((profile) => profile !== '');
  return named.length > 0 ? named : undefined;
}

/** Those of `COMPOSE_PROFILES` in the project's variables file. */
export const defaultProfilesOf = ({ values }: Project): readonly string[] =>
  (values.COMPOSE_PROFILES ?? '').split(',').flatMap((profile) => profile.trim() || []);

/** Throws if `--profile` would remove a running service that `COMPOSE_PROFILES` enables. */
export function assertProfilesKeepServices({
  request,
  loaded,
  project,
  status,
  running,
}: Pick<DeployDraft, 'request' | 'loaded' | 'project' | 'status' | 'running'>): void {
  if (request.profiles.length === 0) return;
  const reported = status?.status.services;
  // A service that is down counts too, but a finished script has no declared replica.
  const isRunning = (key: string): boolean =>
    reported?.some(
      ({ name, declared, isCompleted }) => name === `${project.name}_${key}` && declared !== 0 && !isCompleted,
    ) ??
    running?.project.services.has(key) ??
    project.existing !== undefined;
  const dropped = [...loaded.inactiveServices].filter(([key]) => isRunning(key));
  const servicesOf = (profile: string): readonly string[] =>
    dropped.flatMap(([key, { value }]) => (profile === '*' || value.profiles?.includes(profile) ? key : []));
  const omitted = defaultProfilesOf(loaded).filter((profile) => servicesOf(profile).length > 0);
  if (omitted.length === 0) return;
  const flagsOf = (profiles: readonly string[]) => profiles.flatMap((profile) => ['--profile', profile]);
  const { typedArguments = [request.cluster, ...flagsOf(request.profiles)] } = request;
  throw badInput(
    `--profile replaces COMPOSE_PROFILES, so this run would remove ${nameList([...new Set(omitted.flatMap(servicesOf))])}. Nothing was written.\n` +
      `To enable both, run: ${SKEP.deployWith([...typedArguments, ...flagsOf(omitted)])}`,
  );
}
