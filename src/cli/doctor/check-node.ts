import { ON_CONTROLLER_HOST, SKEP } from '../../model/commands.ts';
import type { Finding } from '../../model/finding.ts';
import type { NodeTestResult } from '../../model/hosts/host-facts.ts';
import { type LocalCluster, ok, trouble, warning } from './local-cluster.ts';

/** Evaluates the result of starting a test node with the spec's settings. */
export function checkTestNode(trial: NodeTestResult, { cluster, local }: LocalCluster): Finding {
  switch (trial.kind) {
    case 'runs':
      return Object.keys(trial.further).length === 0
        ? ok('node', `a test node started (${trial.imageOrigin})`, cluster)
        : unprivilegedOnlyFinding(trial.further, cluster);
    case 'fails':
      return trouble(
        'node',
        `the engine cannot run a node: ${trial.why}`,
        'grant the node the access it needs (spec.local: privileged, capAdd, securityOpt, binds), or use provider simulated',
        cluster,
      );
    case 'unknown': {
      const saw = `could not check whether a node runs: a request to the engine failed (${trial.why})`;
      return warning('node', saw, `when the engine is less busy, run ${SKEP.doctor()} again`, cluster);
    }
    case 'no-image': {
      if (trial.why !== null) {
        const saw = `${local.image} is not on the Docker engine here and could not be pulled (${trial.why})`;
        return trouble(
          'node',
          saw,
          `make its registry reachable, or load the image: ${ON_CONTROLLER_HOST.load()}`,
          cluster,
        );
      }
      const saw = `${local.image} is not on this engine, so no node was tested`;
      return warning('node', saw, `${ON_CONTROLLER_HOST.pull(local.image)}, then ${SKEP.doctor()} again`, cluster);
    }
  }
}

/**
 * An error for a declared cluster, because the engine would reject its nodes. Only a warning for the demo, which skep
 * generates with working settings.
 */
function unprivilegedOnlyFinding(further: Readonly<Record<string, unknown>>, cluster: string | null): Finding {
  const saw = 'a node runs only in unprivileged mode';
  const fields = Object.entries(further).map(([field, value]) => `${field}: ${inYaml(value)}`);
  const cure = `set in spec.local: {${fields.join(', ')}}`;
  return cluster === null ? warning('node', saw, cure) : trouble('node', saw, cure, cluster);
}

const inYaml = (value: unknown): string => (Array.isArray(value) ? `[${value.join(', ')}]` : String(value));
