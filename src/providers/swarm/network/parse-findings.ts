import { isIP } from 'node:net';
import { oncePerCheck, parseSkipped, type SkippedCheck, skipAll } from '../../../model/hosts/skipped-check.ts';
import type { DataPlane } from '../../../model/network/data-plane.ts';
import { isConntrackFull, trustedFirewall } from '../../../model/network/server-state.ts';
import type { FaultyEntry, NetworkFindings, NetworkProbeRequest, PathProbeResult } from '../../../model/network.ts';
import { parseDataPlane } from './parse-data-plane.ts';
import { parsePortReplies, serversWithoutGossip } from './port-probe.ts';

/** Parses the output of `networkScript`. A probe without a result is reported as unknown, not as a fault. */
export function parseFindings(text: string, request: NetworkProbeRequest): NetworkFindings {
  const { ways, names, entries, ports = [], loadBalancers } = request;
  const lines = text.split('\n').map((line) => line.trim().split(' '));
  const linesOf = (keyword: string): readonly (readonly string[])[] =>
    lines.flatMap(([first, ...rest]) => (first === keyword ? [rest] : []));
  /** Matches each output line to its probe by the index at the start of the line. */
  const matchResults = <T, F>(
    keyword: string,
    probes: readonly T[],
    parse: (probe: T, fields: readonly string[]) => F | null,
  ): F[] =>
    linesOf(keyword).flatMap(([number, ...fields]) => {
      const probe = probes[Number(number)];
      const result = probe === undefined ? null : parse(probe, fields);
      return result === null ? [] : [result];
    });
  // `times` prints four durations: user and system time, for the shell and for its children.
  const cpuSeconds = [...text.matchAll(/\b(\d+)m([\d.]+)s\b/g)].map(
    ([, minutes, seconds]) => Number(minutes) * 60 + Number(seconds),
  );
  const dataPlane = loadBalancers && parseDataPlane(text, loadBalancers);
  const [count = 0, max = 0] = linesOf('conntrack').flat().map(Number);
  const hostListeners = [...new Set(linesOf('listens').map(([port = '']) => Number.parseInt(port, 16)))];
  const isProbed = linesOf('probed').length > 0;
  const withoutGossip = isProbed ? serversWithoutGossip(linesOf('reply'), ports) : [];
  const repairedEntries = linesOf('repaired').flatMap(([network = '', namespace = '', address = '']) =>
    /^[\w-]+$/.test(namespace) && isIP(address) === 4 ? [{ network, namespace, address }] : [],
  );
  const unknown = oncePerCheck([
    ...linesOf('unknown').flatMap((fields) => parseSkipped(fields.join(' '))),
    ...skipAll(linesOf('way').length < ways.length ? ['ways'] : [], 'no-result'),
    ...skipAll(linesOf('name').length < names.length ? ['names'] : [], 'no-result'),
    ...skipAll(ports.length > 0 && !isProbed ? ['ports'] : [], 'no-result'),
    ...(loadBalancers?.length ? skippedDataPlane(dataPlane) : []),
  ]);
  const resolved = matchResults('name', names, ({ name, tasks }, [count]) => (Number(count) >= tasks ? name : null));
  // This address ends up in commands that run as root.
  const [data] = linesOf('data').filter(([address]) => address === undefined || isIP(address) !== 0);
  const findings: NetworkFindings = {
    ...(data && { dataAddress: data[0] ?? null }),
    addresses: Object.fromEntries(linesOf('address').map(([network, address]) => [network, address])),
    ways: matchResults('way', ways, ({ to, network }, [state, maxBytes]): PathProbeResult => {
      return { to, network, is: state as PathProbeResult['is'], ...(maxBytes && { carries: Number(maxBytes) }) };
    }),
    names: matchResults('name', names, (name, [count]) => {
      const found = Number(count);
      return found < name.tasks ? { ...name, found } : null;
    }),
    entries: matchResults('entry', entries, (entry, [state, namespace, leadsTo]): FaultyEntry => {
      return {
        ...entry,
        is: state as FaultyEntry['is'],
        ...(namespace && { namespace }),
        ...(leadsTo && { leadsTo }),
      };
    }),
    ...(isProbed && { ports: parsePortReplies(linesOf('reply'), ports) }),
    ...(withoutGossip.length > 0 && { withoutGossip }),
    ...(dataPlane && { dataPlane }),
    ...(max > 0 && { conntrack: { count, max } }),
    ...(hostListeners.length > 0 && { hostListeners }),
    ...(repairedEntries.length > 0 && { repairedEntries }),
    ...(resolved.length > 0 && { resolved }),
    ...(unknown.length > 0 && { unknown }),
    ...(linesOf('early').length > 0 && { isEarly: true as const }),
    ...(cpuSeconds.length > 0 && { cpuMs: Math.round(cpuSeconds.reduce((sum, seconds) => sum + seconds, 0) * 1_000) }),
  };
  // The fault explains why the script sent no probes.
  if (isConntrackFull(findings))
    return { ...findings, unknown: unknown.filter(({ reason }) => reason !== 'no-result') };
  return linesOf('busy').length > 0 ? withoutTimingFailures(findings) : findings;
}

function skippedDataPlane(dataPlane: DataPlane | undefined): readonly SkippedCheck[] {
  if (!dataPlane?.loadBalancers.length) return skipAll(['data-plane'], 'no-result');
  return trustedFirewall(dataPlane) ? [] : skipAll(['data-plane'], 'missing-tool', 'iptables');
}

/** On an overloaded server, probes time out and gossip lags. Such failures become unknown results. */
function withoutTimingFailures({ unknown = [], ...findings }: NetworkFindings): NetworkFindings {
  const { ways, names, entries, dataPlane } = findings;
  const open = ways.filter(({ is }) => is === 'open');
  const skipped = oncePerCheck([
    ...skipAll(open.length < ways.length ? ['ways'] : [], 'busy'),
    ...skipAll(names.length > 0 ? ['names'] : [], 'busy'),
    ...skipAll(entries.length > 0 ? ['entries'] : [], 'busy'),
    // Backends are not compared with the tasks.
    ...skipAll(dataPlane?.loadBalancers.some(({ services }) => services.length > 0) ? ['data-plane'] : [], 'busy'),
    // The test that selects the tool for TCP probes can time out too.
    ...unknown.flatMap((check) =>
      check.reason === 'no-result' || check.check === 'connections' ? skipAll([check.check], 'busy') : check,
    ),
  ]);
  return {
    ...findings,
    ways: open,
    names: [],
    entries: [],
    isBusy: true,
    ...(skipped.length > 0 && { unknown: skipped }),
  };
}
