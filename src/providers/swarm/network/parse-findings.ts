import { isIP } from 'node:net';
import { oncePerCheck, parseSkipped, skipAll } from '../../../model/hosts/skipped-check.ts';
import type { FaultyEntry, NetworkFindings, NetworkProbeRequest, PathProbeResult } from '../../../model/network.ts';

/** Parses the output of `networkScript`. A probe without a result is reported as unknown, not as a fault. */
export function parseFindings(text: string, { ways, names, entries }: NetworkProbeRequest): NetworkFindings {
  const lines = text.split('\n').map((line) => line.trim().split(' '));
  const told = (word: string): readonly (readonly string[])[] =>
    lines.flatMap(([first, ...rest]) => (first === word ? [rest] : []));
  /** Matches each output line to its probe by the index at the start of the line. */
  const about = <T, F>(word: string, asked: readonly T[], find: (one: T, said: readonly string[]) => F | null): F[] =>
    told(word).flatMap(([number, ...said]) => {
      const one = asked[Number(number)];
      const found = one === undefined ? null : find(one, said);
      return found === null ? [] : [found];
    });
  // `times` prints four durations: user and system time, for the shell and for its children.
  const spent = [...text.matchAll(/\b(\d+)m([\d.]+)s\b/g)].map(
    ([, minutes, seconds]) => Number(minutes) * 60 + Number(seconds),
  );
  const unknown = oncePerCheck([
    ...told('unknown').flatMap((words) => parseSkipped(words.join(' '))),
    ...skipAll(told('way').length < ways.length ? ['ways'] : [], 'no-result'),
    ...skipAll(told('name').length < names.length ? ['names'] : [], 'no-result'),
  ]);
  const resolved = about('name', names, ({ name, tasks }, [count]) => (Number(count) >= tasks ? name : null));
  // This address ends up in commands that run as root.
  const [data] = told('data').filter(([address]) => address === undefined || isIP(address) !== 0);
  return {
    ...(data && { dataAddress: data[0] ?? null }),
    addresses: Object.fromEntries(told('address').map(([network, address]) => [network, address])),
    ways: about('way', ways, ({ to, network }, [is, carries]): PathProbeResult => {
      return { to, network, is: is as PathProbeResult['is'], ...(carries && { carries: Number(carries) }) };
    }),
    names: about('name', names, (name, [count]) => {
      const found = Number(count);
      return found < name.tasks ? { ...name, found } : null;
    }),
    entries: about('entry', entries, (entry, [is, namespace, leadsTo]): FaultyEntry => {
      return {
        ...entry,
        is: is as FaultyEntry['is'],
        ...(namespace && { namespace }),
        ...(leadsTo && { leadsTo }),
      };
    }),
    ...(resolved.length > 0 && { resolved }),
    ...(unknown.length > 0 && { unknown }),
    ...(told('early').length > 0 && { isEarly: true as const }),
    ...(spent.length > 0 && { cpuMs: Math.round(spent.reduce((sum, one) => sum + one, 0) * 1_000) }),
  };
}
