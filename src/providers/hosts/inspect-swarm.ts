import type { Clock } from '../../base/clock.ts';
import { createGate } from '../../base/gate.ts';
import { ok, type Result } from '../../base/result.ts';
import { createEngine } from '../../docker/engine.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import { withRecordedDisplacements } from '../../model/data/recorded-displacements.ts';
import { HOST_CHECKS, skipAll } from '../../model/hosts/skipped-check.ts';
import type { SurveyOptions } from '../../model/hosts/survey.ts';
import type { CheckedServer, SwarmInspection } from '../../model/hosts/swarm-inspection.ts';
import type { NodeId } from '../../model/ids.ts';
import { type NetworkFindings, noFindings } from '../../model/network.ts';
import { detailOf, type Problem } from '../../model/problem.ts';
import { withExpectedExits } from '../../model/service/recycling.ts';
import { hostConditionsScript } from '../remote/maintenance/conditions-script.ts';
import { parseHostConditions, parseSkippedChecks } from '../remote/maintenance/parse-conditions.ts';
import { probeNetwork } from '../remote/maintenance/probe-network.ts';
import { withLocalHost } from '../remote/ssh/local-host.ts';
import { NeedsRoot } from '../remote/ssh/run-script.ts';
import type { SshTarget } from '../remote/ssh/ssh-args.ts';
import type { Tunnels } from '../remote/ssh/tunnels.ts';
import { probeNetworks } from '../swarm/network/examine-networks.ts';
import { readNetworks } from '../swarm/networks-view.ts';
import { readServerLocalData, storedRecordOf } from './check-volumes.ts';
import { LOG_LIMIT_SCRIPT } from './log-limit-script.ts';
import { surveySwarm } from './survey.ts';

/** Each probe is a local ssh process. */
const MAX_CONCURRENT_PROBES = 8;
const HOST_CHECK_TIMEOUT_MS = 30_000;
/** Only the last line of a script is returned. */
const LIST_ADDRESSES = 'echo $(PATH=$PATH:/usr/sbin:/sbin ip -o -4 address show scope global)';

/** Checks a swarm through one of its managers, and then each of its servers. Read-only. */
export async function inspectSwarm(
  options: SurveyOptions,
  remote: Tunnels,
  clock: Clock,
  signal: AbortSignal,
): Promise<Result<SwarmInspection, Problem>> {
  const { destination, socket } = options;
  const tunnels = socket === undefined ? remote : withLocalHost(remote, destination, socket, clock);
  const survey = await surveySwarm(options, tunnels, clock, signal, true);
  if (!survey.ok) return survey;
  const { swarm, hosts, ssh, managedBy } = survey.value;
  const gate = createGate(MAX_CONCURRENT_PROBES);
  const targets = new Map<NodeId, SshTarget>(
    hosts.flatMap((host) =>
      host.error === null ? [[host.node, { ssh: host.ssh, hostKey: host.newKey, options: ssh }] as const] : [],
    ),
  );
  /** Servers whose network probes failed. They are not probed again. */
  const failed = new Map<NodeId, NetworkFindings>();

  const manager = targets.get(survey.value.self) ?? { ssh: destination, hostKey: null, options: options.ssh };
  const engine = createEngine({ clock, poolSize: 4, connect: (inner) => tunnels.connect(manager, inner) });
  const read = () => readNetworks(engine, signal);

  async function hostConditionsAt(target: SshTarget) {
    const result = await tryEngineCall(target.ssh, signal, async () => {
      try {
        return await tunnels.run(target, hostConditionsScript(), HOST_CHECK_TIMEOUT_MS, signal);
      } catch (error) {
        if (!(error instanceof NeedsRoot)) throw error;
        return await tunnels.runAsUser(target, hostConditionsScript(), HOST_CHECK_TIMEOUT_MS, signal);
      }
    });
    if (!result.ok) return { signs: [], skippedChecks: skipAll(HOST_CHECKS, 'no-result', detailOf(result.problem)) };
    const listed = await tunnels.runAsUser(target, LIST_ADDRESSES, HOST_CHECK_TIMEOUT_MS, signal).catch(() => '');
    const addresses = listed.match(/(?<= inet )[\d.]+/g);
    const logs = await tunnels.runAsUser(target, LOG_LIMIT_SCRIPT, HOST_CHECK_TIMEOUT_MS, signal).catch(() => '');
    return {
      signs: parseHostConditions(result.value, clock.now()),
      skippedChecks: parseSkippedChecks(result.value),
      ...(addresses && { addresses }),
      ...(logs === 'unlimited' && { hasUnlimitedLogs: true }),
    };
  }

  const examined = await tryEngineCall(options.destination, signal, async () => {
    try {
      const { SystemTime = '' } = await engine.call<{ readonly SystemTime?: string }>(
        { method: 'GET', path: '/info' },
        signal,
      );
      const aheadMs = (Date.parse(SystemTime) || clock.now()) - clock.now();
      const conditions = Promise.all(
        [...targets].map(async ([node, target]) => [node, await gate(() => hostConditionsAt(target), signal)] as const),
      );
      // Awaited below, unless the network checks throw first.
      conditions.catch(() => {});
      const networkResults = await probeNetworks(
        {
          read,
          now: () => clock.now() + aheadMs,
          async probe(server, request) {
            const target = targets.get(server);
            if (!target || failed.has(server)) return failed.get(server) ?? null;
            const result = await tryEngineCall(target.ssh, signal, () =>
              gate(() => probeNetwork(tunnels, target, request, clock, signal), signal),
            );
            if (result.ok) return result.value;
            const empty = noFindings('no-result', detailOf(result.problem));
            failed.set(server, empty);
            return empty;
          },
        },
        clock,
        signal,
      );
      const localData = await Promise.all(
        [...targets].map(
          async ([node, target]) =>
            [node, await gate(() => readServerLocalData(target, tunnels, clock, signal), signal)] as const,
        ),
      );
      const record = await storedRecordOf(engine, signal);
      return { ...networkResults, signs: new Map(await conditions), localData: new Map(localData), record };
    } finally {
      engine.close();
    }
  });
  if (!examined.ok) return examined;
  const { networks, faults, ports, findings, signs, localData, record } = examined.value;
  const servers = hosts.map(({ node, ssh: destination, error }): CheckedServer => {
    return { node, ssh: destination, error, signs: null, ...signs.get(node), network: findings.get(node) ?? null };
  });
  return ok({
    self: survey.value.self,
    swarm: withRecordedDisplacements(withExpectedExits(swarm, record?.deployments), record),
    managedBy,
    networks,
    faults,
    ports,
    servers,
    localData,
  });
}
