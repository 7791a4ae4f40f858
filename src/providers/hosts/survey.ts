import type { Clock } from '../../base/clock.ts';
import { fail, ok, type Result } from '../../base/result.ts';
import { createEngine, type Engine } from '../../docker/engine.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import { destinationText, parseDestination } from '../../model/cluster-spec/ssh-destination.ts';
import type { SshSettings } from '../../model/cluster-spec/ssh-schema.ts';
import { ON_SERVER } from '../../model/commands.ts';
import type { Survey, SurveyedHost, SurveyOptions } from '../../model/hosts/survey.ts';
import type { UnreachableCause } from '../../model/hosts/unreachable-cause.ts';
import type { MachineId, NodeId } from '../../model/ids.ts';
import { detailOf, type Problem, refused } from '../../model/problem.ts';
import type { Member } from '../../model/swarm/swarm-view.ts';
import { readRecordOwner } from '../remote/record-config.ts';
import { type SshTarget, sshCommandLine } from '../remote/ssh/ssh-args.ts';
import type { Tunnels } from '../remote/ssh/tunnels.ts';
import type { Info } from '../swarm/engine-view.ts';
import { observeViaManager } from '../swarm/swarm.ts';
import { findSshRoutes } from './ssh-routes.ts';

/**
 * Generous because this is a one-off interactive request, and the manager may be busy or its sshd may do a reverse DNS
 * lookup.
 */
const SURVEY_TIMEOUT_MS = 20_000;

/**
 * Observes a swarm through a manager, and checks whether the other members are reachable with the same SSH settings.
 * Read-only. `self` is the member that was queried.
 *
 * @param isQuick contact only ready members, and redirect from a worker to a manager
 */
export async function surveySwarm(
  options: SurveyOptions,
  tunnels: Tunnels,
  clock: Clock,
  signal: AbortSignal,
  isQuick = false,
): Promise<Result<Survey & { readonly self: NodeId }, Problem>> {
  const { at, ssh } = options;
  // Several members can share an address, e.g. behind NAT.
  const wayTo = (to: string, by: SshSettings): Promise<SshTarget> =>
    tunnels.meet({ ssh: to, hostKey: null, options: by }, signal);

  /** Runs `ask` against the engine at an address, then closes the connection. */
  async function through<T>(to: string, by: SshSettings, ask: (engine: Engine) => Promise<T>): Promise<T> {
    const way = await wayTo(to, by);
    const engine = createEngine({
      clock,
      keep: 4,
      limitMs: SURVEY_TIMEOUT_MS,
      connect: (inner) => tunnels.connect(way, inner),
    });
    try {
      return await ask(engine);
    } finally {
      engine.close();
    }
  }
  const infoOf = (engine: Engine): Promise<Info> => engine.call<Info>({ method: 'GET', path: '/info' }, signal);

  let behind: string | null = null;
  const begun = await tryEngineCall(at, signal, () =>
    through(at, ssh, async (engine) => {
      const { Swarm } = await infoOf(engine);
      behind = isQuick && !Swarm.ControlAvailable ? (managersOf(Swarm)[0] ?? null) : null;
      if (!Swarm.ControlAvailable) return fail<Problem>(notManagerProblem(at, Swarm));
      const swarm = await observeViaManager(clock, engine, at as MachineId, signal, SURVEY_TIMEOUT_MS);
      return swarm.ok
        ? ok({ swarm: swarm.value, self: Swarm.NodeID as NodeId, keptBy: await readRecordOwner(engine, signal) })
        : swarm;
    }),
  );
  if (!begun.ok)
    return refused(`skep cannot inspect ${at}: ${detailOf(begun.problem)}${connectionHint(begun.problem, options)}`);
  if (behind !== null) {
    const manager = destinationText({ ...parseDestination(at), host: behind });
    const there = await surveySwarm({ at: manager, ssh }, tunnels, clock, signal, isQuick);
    if (there.ok) return there;
  }
  if (!begun.value.ok) return begun.value;
  const { swarm, self, keptBy } = begun.value.value;

  /** Returns null if the address reaches the expected member. */
  async function troubleAt(member: Member, to: string, by: SshSettings): Promise<string | null> {
    const seen = await tryEngineCall(to, signal, () => through(to, by, infoOf));
    if (!seen.ok) return detailOf(seen.problem);
    const { Name, Swarm } = seen.value;
    return Swarm.NodeID === member.id ? null : `${to} points to ${Name ?? 'another host'}, which is a different node`;
  }

  async function lookAt(member: Member, to: string, by: SshSettings): Promise<SurveyedHost> {
    const trouble = await troubleAt(member, to, by);
    return { node: member.id, ssh: to, trouble, newKey: trouble === null ? (await wayTo(to, by)).hostKey : null };
  }

  const members = swarm.members.filter(({ id, state }) => !isQuick || id === self || state === 'ready');
  return ok({ swarm, self, keptBy, ...(await findSshRoutes({ ...options, members, self }, lookAt)) });
}

/** Failures that occur before SSH authentication: the address may be mistyped or blocked. */
const CONNECT_FAILURES: readonly UnreachableCause['kind'][] = ['ssh-not-started', 'connection-refused', 'no-answer'];

const connectionHint = (problem: Problem, { at, ssh }: SurveyOptions): string =>
  problem.kind === 'unreachable' && problem.silence && CONNECT_FAILURES.includes(problem.silence.kind)
    ? `. Check the server address. This command must work from this machine: ${sshCommandLine({ ssh: at, hostKey: null, options: ssh })}`
    : '';

const managersOf = ({ RemoteManagers }: Info['Swarm']): readonly string[] =>
  (RemoteManagers ?? []).flatMap(({ Addr }) => Addr?.replace(/:\d+$/, '') ?? []);

function notManagerProblem(at: string, swarm: Info['Swarm']): Problem {
  const managers = managersOf(swarm);
  const detail =
    swarm.NodeID === ''
      ? `${at} is not in a swarm. To create one, run on that host: ${ON_SERVER.beginSwarm()}`
      : `${at} is a worker node: specify a manager instead${managers.length > 0 ? `, such as ${managers[0]}` : ''}`;
  return { kind: 'refused', field: null, detail };
}
