import { collide, type Publish, parsePublish } from '../../model/cluster-spec/publish.ts';
import type { Finding } from '../../model/finding.ts';
import type { EngineFacts } from '../../model/hosts/host-facts.ts';
import { type LocalCluster, ok, trouble, warning } from './local-cluster.ts';

/**
 * Checks that the ports in `spec.local.publish` are free. A port bound by the cluster's own forwarder counts as free.
 */
export function checkPublishedPorts(facts: EngineFacts, wanted: readonly LocalCluster[]): readonly Finding[] {
  return wanted.flatMap((one) => {
    const asked = one.local.publish.flatMap((text) => parsePublish(text) ?? []);
    if (asked.length === 0) return [];
    const found = asked.flatMap((publish) => portConflict(publish, one, facts, wanted) ?? []);
    if (found.length > 0) return found;
    const ports = asked.map(({ hostPort }) => hostPort).join(', ');
    if (facts.host === null || facts.host.listening === null) {
      const saw = `no container uses port ${ports}; skep cannot determine whether another process does`;
      return [warning('ports', saw, "check on the engine's host: ss -ltn", one.cluster)];
    }
    return [ok('ports', `free to publish: ${ports}`, one.cluster)];
  });
}

function portConflict(
  publish: Publish,
  one: LocalCluster,
  facts: EngineFacts,
  wanted: readonly LocalCluster[],
): Finding | null {
  const { hostPort } = publish;
  const at = (address: string, port: number): Publish => ({
    ip: address === '0.0.0.0' ? null : address,
    hostPort: port,
    nodePort: port,
  });
  const say = (who: string): Finding =>
    trouble(
      'ports',
      `port ${hostPort} is already used by ${who}`,
      'free the port, or publish another one in spec.local.publish',
      one.cluster,
    );
  const holders = facts.published.filter(({ address, port }) => collide(publish, at(address, port)));
  const stranger = holders.find(({ cluster }) => one.cluster === null || cluster !== one.cluster);
  if (stranger) return say(`the container ${stranger.container}`);
  const rival = wanted.find(
    (other) => other !== one && other.local.publish.some((text) => isSame(parsePublish(text), publish)),
  );
  if (rival) return say(`the spec of ${rival.cluster}`);
  if (holders.length > 0) return null; // the cluster's own forwarder: docker-proxy listens for it
  const listener = facts.host?.listening?.find(({ address, port }) => collide(publish, at(address, port)));
  return listener ? say('a process on the host') : null;
}

const isSame = (a: Publish | null, b: Publish): boolean => a !== null && collide(a, b);
