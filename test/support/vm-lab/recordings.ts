import { readFileSync, writeFileSync } from 'node:fs';
import type { NodeId } from '../../../src/model/ids.ts';
import { probeRequestFor } from '../../../src/model/network/probe-requests.ts';
import type { ProbeRound } from '../../../src/model/network/server-state.ts';
import type { NetworkFindings, NetworkProbeRequest, SwarmNetworks } from '../../../src/model/network.ts';
import { networkScript } from '../../../src/providers/swarm/network/network-script.ts';
import { parseFindings } from '../../../src/providers/swarm/network/parse-findings.ts';
import { viewNetworks } from '../../../src/providers/swarm/networks-view.ts';
import { type Guest, on } from './vm-lab.ts';

/** One round of probes on real kernels, so that unit tests can parse and diagnose it without a virtual machine. */
export interface Recording {
  readonly now: number;
  readonly swarm: SwarmNetworks;
  readonly servers: readonly {
    readonly id: NodeId;
    readonly name: string;
    /** The versions of Docker and the kernel. */
    readonly versions: string;
    readonly request: NetworkProbeRequest;
    readonly output: readonly string[];
  }[];
}

const fileOf = (name: string): URL => new URL(`recorded/${name}.json`, import.meta.url);

export const readRecording = (name: string): Recording => JSON.parse(readFileSync(fileOf(name), 'utf8'));

/** @param edit changes a server's output before it is parsed */
export function replay(
  { now, swarm, servers }: Recording,
  edit: (output: string, server: string) => string = (output) => output,
): ProbeRound {
  const findings = servers.map(({ id, name, request, output }) => {
    return [id, parseFindings(edit(output.join('\n'), name), request)] as const;
  });
  return { now, swarm, findings: new Map(findings) };
}

/** With SKEP_TEST_RECORD=1, probes the lab, and replaces the recording. */
export async function recordIfAsked(name: string): Promise<void> {
  if (process.env.SKEP_TEST_RECORD !== '1') return;
  const get = async (path: string) =>
    JSON.parse(await on('vm1')(`curl -gsS --unix-socket /var/run/docker.sock 'http://docker/${path}'`));
  const swarm = viewNetworks(
    await get('nodes'),
    await get('services'),
    await get('tasks?filters={"desired-state":["running"]}'),
    await get('networks?filters={"driver":["overlay"]}'),
  );
  const probe = (findings: ReadonlyMap<NodeId, NetworkFindings>, now: number): Promise<Recording['servers']> =>
    Promise.all(
      swarm.servers.map(async ({ id, name: guest }) => {
        const request = probeRequestFor(id, swarm, { findings, suspects: new Set(), now });
        const output = (await on(guest as Guest)(networkScript(request))).split('\n');
        const versions = await on(guest as Guest)(`echo $(docker version --format '{{.Server.Version}}') $(uname -r)`);
        return { id, name: guest, versions, request, output };
      }),
    );
  const now = Date.now();
  // The first round discovers the overlay addresses.
  const { findings } = replay({ now, swarm, servers: await probe(new Map(), now) });
  const recording: Recording = { now, swarm, servers: await probe(findings, now) };
  writeFileSync(fileOf(name), `${JSON.stringify(recording, null, 1)}\n`);
}
