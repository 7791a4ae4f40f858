import { ON_CONTROLLER_HOST, SKEP } from '../../model/commands.ts';
import type { DoctorFinding } from '../../model/finding.ts';
import type { NodeTestResult } from '../../model/hosts/host-facts.ts';
import { errorFinding, type LocalCluster, ok, warning } from './local-cluster.ts';

/** Evaluates the result of starting a test node with the spec's settings. */
export function checkTestNode(result: NodeTestResult, { cluster, local }: LocalCluster): DoctorFinding {
  switch (result.kind) {
    case 'runs':
      return Object.keys(result.further).length === 0
        ? ok('node', `a test node started (${result.imageOrigin})`, cluster)
        : unprivilegedOnlyFinding(result.further, cluster);
    case 'fails':
      return errorFinding(
        'node',
        `the engine cannot run a node: ${result.why}`,
        'grant the node the access it needs (spec.local: privileged, capAdd, securityOpt, binds), or use provider simulated',
        cluster,
      );
    case 'unknown': {
      const message = `could not check whether a node runs: a request to the engine failed (${result.why})`;
      return warning('node', message, `when the engine is less busy, run ${SKEP.doctor()} again`, cluster);
    }
    case 'no-image': {
      if (result.why !== null) {
        const message = `${local.image} is not on the Docker engine here and could not be pulled (${result.why})`;
        return errorFinding(
          'node',
          message,
          `make its registry reachable, or load the image: ${ON_CONTROLLER_HOST.load()}`,
          cluster,
        );
      }
      const message = `${local.image} is not on this engine, so no node was tested`;
      return warning('node', message, `${ON_CONTROLLER_HOST.pull(local.image)}, then ${SKEP.doctor()} again`, cluster);
    }
  }
}

/**
 * An error for a declared cluster, because the engine would reject its nodes. Only a warning for the demo, which skep
 * generates with working settings.
 */
function unprivilegedOnlyFinding(
  extraSettings: Readonly<Record<string, unknown>>,
  cluster: string | null,
): DoctorFinding {
  const message = 'a node runs only in unprivileged mode';
  const fields = Object.entries(extraSettings).map(([field, value]) => `${field}: ${formatYamlValue(value)}`);
  const remediation = `set in spec.local: {${fields.join(', ')}}`;
  return cluster === null ? warning('node', message, remediation) : errorFinding('node', message, remediation, cluster);
}

const formatYamlValue = (value: unknown): string => (Array.isArray(value) ? `[${value.join(', ')}]` : String(value));
