import { describeEvent } from '../base/events.ts';
import { describeStep } from '../model/step.ts';
import type { World } from '../providers/simulated/world.ts';
import type { Trace, TraceEntry, Violation } from './trace.ts';

/**
 * Formats a trace as text: time, process, event and a summary of the world. Invariant violations appear in
 * chronological order.
 */
export function formatTrace({ entries }: Trace, violations: readonly Violation[]): string {
  let previous: string | null = null;
  const lines = entries.flatMap((entry) => {
    const text = lineOf(entry);
    // Omit reconciliations with the same result as the previous one.
    const isRepeat = entry.kind === 'look' && text === previous;
    if (text !== null) previous = text;
    return text === null || isRepeat ? [] : [{ at: entry.at, text }];
  });
  const faults = violations.map(({ at, invariant, why }) => ({ at, text: `✗ ${invariant}: ${why}` }));
  return [...lines, ...faults]
    .sort((a, b) => a.at - b.at)
    .map(({ at, text }) => `${timeOf(at)}  ${text}`)
    .join('\n');
}

function lineOf(entry: TraceEntry): string | null {
  switch (entry.kind) {
    case 'act':
      return `        ${entry.what}`;
    case 'harm':
      return `        ${entry.what}`;
    case 'followed':
      return `        the operator runs: ${entry.command}${entry.refusal === null ? '' : `, and gets: ${entry.refusal}`}`;
    case 'old-form':
      return `        an old form of ${entry.cluster} is accepted: ${entry.named}`;
    case 'life':
      return `${entry.by}: ${entry.what}`;
    case 'call':
      return entry.fault === null ? null : `${entry.by}: ${entry.method} ${entry.about} hits the fault: ${entry.fault}`;
    case 'look': {
      const { batch, holds, waits } = entry.plan;
      const parts = [
        ...batch.map((step) => `→ ${describeStep(step)} (${step.why})`),
        ...holds.map((hold) => `held ${hold.reason}: ${hold.what}`),
        ...(batch.length + holds.length === 0 ? waits.map((wait) => `waiting: ${wait.what}`) : []),
      ];
      const faultSuffix = entry.readFaults.length > 0 ? ` [observations: ${entry.readFaults.join(', ')}]` : '';
      return parts.length === 0
        ? null
        : `${entry.by} t${entry.term} ${entry.cluster}${faultSuffix}: ${parts.join('; ')}`;
    }
    case 'change':
      return `        ${entry.cause} took effect: ${summarizeWorld(entry.after)}`;
    case 'said':
      return /^SKP40[1-6]|SKP409|SKP412/.test(entry.code)
        ? `${entry.by}: ${describeEvent(entry.code, entry.data)}`
        : null;
    case 'status':
    case 'files':
      return null;
  }
}

/** For example `managers 3 (3/3) · web 2, 1 drained`. */
function summarizeWorld(world: World | null): string {
  if (!world) return 'nothing is left';
  const members = world.swarms.flatMap((swarm) => swarm.members);
  const pools = [...new Set(world.machines.map((m) => m.pool))].sort().map((pool) => {
    const machines = world.machines.filter((m) => m.pool === pool);
    const nodes = machines.map((m) => members.find((member) => member.id === m.membership?.node));
    const states = [
      [machines.filter((m) => m.state !== 'running').length, 'not running'],
      [nodes.filter((m) => m?.state === 'down').length, 'down'],
      [nodes.filter((m) => m?.availability === 'drain').length, 'drained'],
      [nodes.filter((m) => m?.availability === 'pause').length, 'paused'],
    ] as const;
    const anomalies = states.filter(([n]) => n > 0).map(([n, label]) => `${n} ${label}`);
    return `${pool} ${machines.length}${anomalies.length > 0 ? ` (${anomalies.join(', ')})` : ''}`;
  });
  const rafts = world.swarms.map((s) => `raft ${s.peers.length}/${s.peers.filter((p) => p.reachable).length}`);
  return [...rafts, ...pools].join(' · ') || 'no machine';
}

function timeOf(ms: number): string {
  const minutes = String(Math.floor(ms / 60_000)).padStart(3);
  return `${minutes}:${((ms % 60_000) / 1_000).toFixed(2).padStart(5, '0')}`;
}
