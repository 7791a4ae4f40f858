import { DESTINATION, destinationText, parseDestination } from '../../model/cluster-spec/ssh-destination.ts';
import type { SshSettings } from '../../model/cluster-spec/ssh-schema.ts';
import type { SurveyedHost, SurveyOptions } from '../../model/hosts/survey.ts';
import type { Member } from '../../model/swarm/swarm-view.ts';

export interface SwarmMembers extends SurveyOptions {
  readonly members: readonly Member[];
  /** The ID of the member at `at`, which skep contacted first. */
  readonly self: string;
}

export interface SshRoutes {
  /** One entry per member. */
  readonly hosts: readonly SurveyedHost[];
  readonly ssh: SshSettings;
}

/** Connects to a member over SSH and reports whether it was reached. */
export type ProbeMember = (member: Member, to: string, by: SshSettings) => Promise<SurveyedHost>;

/**
 * Finds an SSH route to each swarm member. For members with private addresses, every manager that can reach them
 * becomes a jump host, so that losing one does not lock skep out.
 */
export async function findSshRoutes(
  { members, self, at, ssh, socket }: SwarmMembers,
  lookAt: ProbeMember,
): Promise<SshRoutes> {
  /**
   * Tries the member's address with the first manager's settings, then its hostname, which may have an entry in
   * `~/.ssh/config`.
   */
  async function find(member: Member, by: SshSettings): Promise<SurveyedHost> {
    const { address, hostname: name } = member;
    const found = await lookAt(member, destinationText({ ...parseDestination(at), host: address ?? name }), by);
    if (isReached(found) || !DESTINATION.test(name)) return found;
    const named = await lookAt(member, name, by);
    return isReached(named) ? named : found;
  }
  const findAll = (some: readonly Member[], by: SshSettings): Promise<readonly SurveyedHost[]> =>
    Promise.all(some.map((member) => (member.id === self && by === ssh ? lookAt(member, at, by) : find(member, by))));

  const direct = { hosts: await findAll(members, ssh), ssh };
  const silent = members.filter((_, i) => !isReached(direct.hosts[i]));
  // When skep runs on one of the servers, only direct connections apply.
  if (ssh.jump !== null || socket !== undefined || silent.length === 0) return direct;
  const through = await findAll(silent, { ...ssh, jump: at });
  const [proof] = silent.filter((_, i) => isReached(through[i]));
  if (proof === undefined) return direct;

  const others = direct.hosts.filter((host, i) => {
    const member = members[i];
    return isReached(host) && member?.role === 'manager' && member.id !== self;
  });
  const leads = await Promise.all(others.map(async (host) => isReached(await find(proof, { ...ssh, jump: host.ssh }))));
  const more = others.flatMap((host, i) => (leads[i] ? [host.ssh] : []));
  const by = { ...ssh, jump: more.length > 0 ? [at, ...more] : at };
  const behind = { hosts: await findAll(members, by), ssh: by };
  return behind.hosts.filter(isReached).length > direct.hosts.filter(isReached).length ? behind : direct;
}

const isReached = (host: SurveyedHost | undefined): boolean => host?.trouble === null;
