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
  const { destination, ssh } = options;
  // Several members can share an address, e.g. behind NAT.
  const resolveTarget = (destination: string, settings: SshSettings): Promise<SshTarget> =>
    tunnels.connectFirstTime({ ssh: destination, hostKey: null, options: settings }, signal);

  /** Runs `operation` against the engine at an address, then closes the connection. */
  async function withEngine<T>(
    destination: string,
    settings: SshSettings,
    operation: (engine: Engine) => Promise<T>,
  ): Promise<T> {
    const target = await resolveTarget(destination, settings);
    const engine = createEngine({
      clock,
      poolSize: 4,
      limitMs: SURVEY_TIMEOUT_MS,
      connect: (innerSignal) => tunnels.connect(target, innerSignal),
    });
    try {
      return await operation(engine);
    } finally {
      engine.close();
    }
  }
  const readInfo = (engine: Engine): Promise<Info> => engine.call<Info>({ method: 'GET', path: '/info' }, signal);

  let managerAddress: string | null = null;
  const initial = await tryEngineCall(destination, signal, () =>
    withEngine(destination, ssh, async (engine) => {
      const { Swarm } = await readInfo(engine);
      managerAddress = isQuick && !Swarm.ControlAvailable ? (managersOf(Swarm)[0] ?? null) : null;
      if (!Swarm.ControlAvailable) return fail<Problem>(notManagerProblem(destination, Swarm));
      const swarm = await observeViaManager(clock, engine, destination as MachineId, signal, SURVEY_TIMEOUT_MS);
      return swarm.ok
        ? ok({ swarm: swarm.value, self: Swarm.NodeID as NodeId, managedBy: await readRecordOwner(engine, signal) })
        : swarm;
    }),
  );
  if (!initial.ok)
    return refused(
      `skep cannot inspect ${destination}: ${detailOf(initial.problem)}${connectionHint(initial.problem, options)}`,
    );
  if (managerAddress !== null) {
    const manager = destinationText({ ...parseDestination(destination), host: managerAddress });
    const managerSurvey = await surveySwarm({ destination: manager, ssh }, tunnels, clock, signal, isQuick);
    if (managerSurvey.ok) return managerSurvey;
  }
  if (!initial.value.ok) return initial.value;
  const { swarm, self, managedBy } = initial.value.value;

  /** Returns null if the address reaches the expected member. */
  async function checkAddress(member: Member, destination: string, settings: SshSettings): Promise<string | null> {
    const info = await tryEngineCall(destination, signal, () => withEngine(destination, settings, readInfo));
    if (!info.ok) return detailOf(info.problem);
    const { Name, Swarm } = info.value;
    return Swarm.NodeID === member.id
      ? null
      : `${destination} points to ${Name ?? 'another host'}, which is a different node`;
  }

  async function probeMember(member: Member, destination: string, settings: SshSettings): Promise<SurveyedHost> {
    const error = await checkAddress(member, destination, settings);
    return {
      node: member.id,
      ssh: destination,
      error,
      newKey: error === null ? (await resolveTarget(destination, settings)).hostKey : null,
    };
  }

  const members = swarm.members.filter(({ id, state }) => !isQuick || id === self || state === 'ready');
  return ok({ swarm, self, managedBy, ...(await findSshRoutes({ ...options, members, self }, probeMember)) });
}

/** Failures that occur before SSH authentication: the address may be mistyped or blocked. */
const CONNECT_FAILURES: readonly UnreachableCause['kind'][] = ['ssh-not-started', 'connection-refused', 'no-answer'];

const connectionHint = (problem: Problem, { destination, ssh }: SurveyOptions): string =>
  problem.kind === 'unreachable' && problem.silence && CONNECT_FAILURES.includes(problem.silence.kind)
    ? `. Check the server address. This command must work from this machine: ${sshCommandLine({ ssh: destination, hostKey: null, options: ssh })}`
    : '';

const managersOf = ({ RemoteManagers }: Info['Swarm']): readonly string[] =>
  (RemoteManagers ?? []).flatMap(({ Addr }) => Addr?.replace(/:\d+$/, '') ?? []);

function notManagerProblem(address: string, swarm: Info['Swarm']): Problem {
  const managers = managersOf(swarm);
  const detail =
    swarm.NodeID === ''
      ? `${address} is not in a swarm. To create one, run on that host: ${ON_SERVER.initSwarm()}`
      : `${address} is a worker node: specify a manager instead${managers.length > 0 ? `, such as ${managers[0]}` : ''}`;
  return { kind: 'refused', field: null, detail };
}
