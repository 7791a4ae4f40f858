import { ON_CONTROLLER_HOST, ON_SERVER } from '../../model/commands.ts';
import type { DoctorFinding } from '../../model/finding.ts';
import { type EngineFacts, type HostFacts, KERNEL_MODULES, type KernelModule } from '../../model/hosts/host-facts.ts';
import { inotifyInstancesFor, isInotifyLow } from '../../model/hosts/host-limits.ts';
import { errorFinding, type LocalCluster, ok, warning } from './local-cluster.ts';

const MB = 1_000_000;
const GB = 1_000 * MB;
/** Measured: 1.6–2.3 GB for 40 idle nodes. */
const NODE_MEMORY = 60 * MB;
/** Estimated minimum for a node's image layers and task logs. */
const NODE_DISK = 0.5 * GB;
/** With less free space, Docker itself starts to fail. */
const MIN_FREE_DISK = 1 * GB;

/** Checks that the host's kernel, disk and memory are sufficient for all these nodes. */
export function checkHost(facts: EngineFacts, clusters: readonly LocalCluster[]): readonly DoctorFinding[] {
  const nodes = clusters.reduce((sum, cluster) => sum + cluster.nodes, 0);
  if (facts.host === null) {
    const message = `cannot check kernel modules, inotify limits or disk space: the engine runs on a different kernel`;
    const remediation = `check on the engine's host: ${ON_CONTROLLER_HOST.showLimitsOfEngine()}`;
    return [warning('modules', message, remediation), checkMemory(facts, nodes)];
  }
  return [
    ...KERNEL_MODULES.map((name) => moduleFinding(name, facts.host?.modules[name] ?? 'unknown')),
    checkInotify(facts.host, nodes),
    checkDisk(facts.host, facts.dataRoot, nodes),
    checkMemory(facts, nodes),
  ];
}

const MODULE_PURPOSE: Readonly<Record<KernelModule, string>> = {
  overlay: 'required for Docker image storage',
  vxlan: 'required for overlay networks',
  ip_vs: 'required for the virtual IPs and published ports of services',
};

/**
 * The kernel loads overlay and vxlan on first use. For ip_vs, a node runs modprobe, which fails because nodes have no
 * module files.
 */
function moduleFinding(name: KernelModule, state: HostFacts['modules'][KernelModule]): DoctorFinding {
  const remediation = `${ON_CONTROLLER_HOST.loadModule(name)}; to load it at boot: ${ON_CONTROLLER_HOST.persistModule(name)}`;
  if (state === 'present') return ok('modules', `${name} is available`);
  if (state === 'unknown')
    return warning('modules', `cannot determine whether the kernel has ${name}: ${MODULE_PURPOSE[name]}`, remediation);
  if (name === 'ip_vs') return warning('modules', `${name} is not loaded: ${MODULE_PURPOSE[name]}`, remediation);
  return ok('modules', `${name} is available, loaded on first use`);
}

function checkInotify({ inotify: limits }: HostFacts, nodes: number): DoctorFinding {
  if (limits === null)
    return warning('inotify', 'cannot determine the inotify limits', ON_CONTROLLER_HOST.showLimits());
  const message = `per-user inotify limits: ${limits.instances} instances, ${limits.watches} watches`;
  if (!isInotifyLow(limits, nodes)) return ok('inotify', message);
  const remediation = ON_CONTROLLER_HOST.setLimits(Math.max(512, inotifyInstancesFor(nodes)), 524_288);
  return warning('inotify', `${message}; ${nodes} nodes and other processes may need more`, remediation);
}

function checkDisk({ disk: space }: HostFacts, dataRoot: string, nodes: number): DoctorFinding {
  if (space === null)
    return warning(
      'disk',
      `cannot determine the free disk space at ${dataRoot}`,
      ON_CONTROLLER_HOST.showFreeSpace(dataRoot),
    );
  const needed = MIN_FREE_DISK + nodes * NODE_DISK;
  const message = `${formatGb(space.free)} of ${formatGb(space.total)} free at ${space.at ?? dataRoot}`;
  const remediation = `free up disk space: ${ON_SERVER.showDiskUse()} shows the usage`;
  if (space.free < MIN_FREE_DISK) return errorFinding('disk', message, remediation);
  if (space.free < needed)
    return warning('disk', `${message}; ${nodes} nodes may need ${formatGb(needed)}`, remediation);
  return ok('disk', message);
}

function checkMemory({ host, memoryTotal }: EngineFacts, nodes: number): DoctorFinding {
  const free = host?.memoryAvailable ?? null;
  const available = free ?? memoryTotal;
  const needed = nodes * NODE_MEMORY;
  const message = `${formatGb(available)} of memory ${free === null ? 'in total (free memory unknown)' : 'available'}`;
  const estimate = `${nodes} nodes use about ${formatGb(needed)} when idle`;
  const remediation = 'declare fewer nodes, or give the host more memory';
  if (available < needed) return errorFinding('memory', `${message}; ${estimate}`, remediation);
  if (available < 2 * needed) return warning('memory', `${message}; ${estimate}`, remediation);
  if (free === null) return warning('memory', `${message}; ${estimate}`, 'check the free memory where the engine runs');
  return ok('memory', `${message}; ${estimate}`);
}

const formatGb = (bytes: number): string => `${(bytes / GB).toFixed(1)} GB`;
