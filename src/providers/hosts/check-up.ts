import type { Clock } from '../../base/clock.ts';
import { createGate } from '../../base/gate.ts';
import { ok, type Result } from '../../base/result.ts';
import { createEngine } from '../../docker/engine.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import { withDisplacements } from '../../model/data/volume-locations.ts';
import type { CheckedServer, CheckUp } from '../../model/hosts/check-up.ts';
import { HOST_CHECKS, skipAll } from '../../model/hosts/skipped-check.ts';
import type { SurveyOptions } from '../../model/hosts/survey.ts';
import type { NodeId } from '../../model/ids.ts';
import { type NetworkFindings, noFindings } from '../../model/network.ts';
import { detailOf, type Problem } from '../../model/problem.ts';
import { parseSigns, parseSkippedChecks } from '../remote/care/parse-signs.ts';
import { probeNetwork } from '../remote/care/probe-network.ts';
import { SIGNS_SCRIPT } from '../remote/care/signs-script.ts';
import { withLocalHost } from '../remote/ssh/local-host.ts';
import { NeedsRoot } from '../remote/ssh/run-script.ts';
import type { SshTarget } from '../remote/ssh/ssh-args.ts';
import type { Tunnels } from '../remote/ssh/tunnels.ts';
import { examineNetworks } from '../swarm/network/examine-networks.ts';
import { readNetworks } from '../swarm/networks-view.ts';
import { readServerLocalData, recordedVolumes } from './check-volumes.ts';
import { surveySwarm } from './survey.ts';

/** Each probe is a local ssh process. */
const MAX_CONCURRENT_PROBES = 8;
const HOST_CHECK_TIMEOUT_MS = 30_000;

/** Checks a swarm through one of its managers, and then each of its servers. Read-only. */
export async function checkUp(
  options: SurveyOptions,
  remote: Tunnels,
  clock: Clock,
  signal: AbortSignal,
): Promise<Result<CheckUp, Problem>> {
  const { at: here, socket } = options;
  const tunnels = socket === undefined ? remote : withLocalHost(remote, here, socket, clock);
  const survey = await surveySwarm(options, tunnels, clock, signal, true);
  if (!survey.ok) return survey;
  const { swarm, hosts, ssh, keptBy } = survey.value;
  const gate = createGate(MAX_CONCURRENT_PROBES);
  const ways = new Map<NodeId, SshTarget>(
    hosts.flatMap((host) =>
      host.trouble === null ? [[host.node, { ssh: host.ssh, hostKey: host.newKey, options: ssh }] as const] : [],
    ),
  );
  /** Servers whose network probes failed. They are not probed again. */
  const failed = new Map<NodeId, NetworkFindings>();

  const manager = ways.get(survey.value.self) ?? { ssh: here, hostKey: null, options: options.ssh };
  const engine = createEngine({ clock, keep: 4, connect: (inner) => tunnels.connect(manager, inner) });
  const read = () => readNetworks(engine, signal);

  async function signsAt(way: SshTarget) {
    const asked = await tryEngineCall(way.ssh, signal, async () => {
      try {
        return await tunnels.run(way, SIGNS_SCRIPT, HOST_CHECK_TIMEOUT_MS, signal);
      } catch (error) {
        if (!(error instanceof NeedsRoot)) throw error;
        return await tunnels.runAsUser(way, SIGNS_SCRIPT, HOST_CHECK_TIMEOUT_MS, signal);
      }
    });
    if (!asked.ok) return { signs: [], skippedChecks: skipAll(HOST_CHECKS, 'no-result', detailOf(asked.problem)) };
    return { signs: parseSigns(asked.value, clock.now()), skippedChecks: parseSkippedChecks(asked.value) };
  }

  const examined = await tryEngineCall(options.at, signal, async () => {
    try {
      const { SystemTime = '' } = await engine.call<{ readonly SystemTime?: string }>(
        { method: 'GET', path: '/info' },
        signal,
      );
      const aheadMs = (Date.parse(SystemTime) || clock.now()) - clock.now();
      const signs = Promise.all(
        [...ways].map(async ([node, way]) => [node, await gate(() => signsAt(way), signal)] as const),
      );
      // Awaited below, unless the network checks throw first.
      signs.catch(() => {});
      const seen = await examineNetworks(
        {
          read,
          now: () => clock.now() + aheadMs,
          async ask(server, question) {
            const way = ways.get(server);
            if (!way || failed.has(server)) return failed.get(server) ?? null;
            const said = await tryEngineCall(way.ssh, signal, () =>
              gate(() => probeNetwork(tunnels, way, question, clock, signal), signal),
            );
            if (said.ok) return said.value;
            const nothing = noFindings('no-result', detailOf(said.problem));
            failed.set(server, nothing);
            return nothing;
          },
        },
        clock,
        signal,
      );
      const things = await Promise.all(
        [...ways].map(
          async ([node, way]) =>
            [node, await gate(() => readServerLocalData(way, tunnels, clock, signal), signal)] as const,
        ),
      );
      const volumes = await recordedVolumes(engine, signal);
      return { ...seen, signs: new Map(await signs), things: new Map(things), volumes };
    } finally {
      engine.close();
    }
  });
  if (!examined.ok) return examined;
  const { networks, faults, findings, signs, things, volumes } = examined.value;
  const servers = hosts.map(({ node, ssh: at, trouble }): CheckedServer => {
    return { node, ssh: at, trouble, signs: null, ...signs.get(node), network: findings.get(node) ?? null };
  });
  return ok({
    self: survey.value.self,
    swarm: withDisplacements(swarm, volumes),
    keptBy,
    networks,
    faults,
    servers,
    things,
  });
}
