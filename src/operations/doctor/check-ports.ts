import { collide, type Publish, parsePublish } from '../../model/cluster-spec/publish.ts';
import type { DoctorFinding } from '../../model/finding.ts';
import type { EngineFacts } from '../../model/hosts/host-facts.ts';
import { errorFinding, type LocalCluster, ok, warning } from './local-cluster.ts';

/**
 * Checks that the ports in `spec.local.publish` are free. A port bound by the cluster's own forwarder counts as free.
 */
export function checkPublishedPorts(facts: EngineFacts, clusters: readonly LocalCluster[]): readonly DoctorFinding[] {
  return clusters.flatMap((localCluster) => {
    const requested = localCluster.local.publish.flatMap((text) => parsePublish(text) ?? []);
    if (requested.length === 0) return [];
    const conflicts = requested.flatMap((publish) => portConflict(publish, localCluster, facts, clusters) ?? []);
    if (conflicts.length > 0) return conflicts;
    const ports = requested.map(({ hostPort }) => hostPort).join(', ');
    if (facts.host === null || facts.host.listening === null) {
      const message = `no container uses port ${ports}; skep cannot determine whether another process does`;
      return [warning('ports', message, "check on the engine's host: ss -ltn", localCluster.cluster)];
    }
    return [ok('ports', `free to publish: ${ports}`, localCluster.cluster)];
  });
}

function portConflict(
  publish: Publish,
  localCluster: LocalCluster,
  facts: EngineFacts,
  clusters: readonly LocalCluster[],
): DoctorFinding | null {
  const { hostPort } = publish;
  const toPublish = (address: string, port: number): Publish => ({
    ip: address === '0.0.0.0' ? null : address,
    hostPort: port,
    nodePort: port,
  });
  const conflictWith = (owner: string): DoctorFinding =>
    errorFinding(
      'ports',
      `port ${hostPort} is already used by ${owner}`,
      'free the port, or publish another one in spec.local.publish',
      localCluster.cluster,
    );
  const bindings = facts.published.filter(({ address, port }) => collide(publish, toPublish(address, port)));
  const foreignBinding = bindings.find(
    ({ cluster }) => localCluster.cluster === null || cluster !== localCluster.cluster,
  );
  if (foreignBinding) return conflictWith(`the container ${foreignBinding.container}`);
  const otherCluster = clusters.find(
    (other) => other !== localCluster && other.local.publish.some((text) => isConflicting(parsePublish(text), publish)),
  );
  if (otherCluster) return conflictWith(`the spec of ${otherCluster.cluster}`);
  if (bindings.length > 0) return null; // the cluster's own forwarder: docker-proxy listens for it
  const listener = facts.host?.listening?.find(({ address, port }) => collide(publish, toPublish(address, port)));
  return listener ? conflictWith('a process on the host') : null;
}

const isConflicting = (a: Publish | null, b: Publish): boolean => a !== null && collide(a, b);
