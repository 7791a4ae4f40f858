/**
 * Host conditions that become problems if ignored. Each is a state that is probed repeatedly, never a past log line.
 * Metrics use these names.
 */
export const HOST_CONDITIONS = [
  /** An update takes effect only after a reboot. */
  'RebootNeeded',
  /** Something would prevent the server from coming back after a reboot. Reported only with `RebootNeeded`. */
  'RebootBarred',
  /** The server reboots automatically after updates. */
  'RebootsByItself',
  /** Docker is upgraded, and therefore restarted, outside skep's control. */
  'EngineMayRestart',
  /** Security updates are not installed. */
  'UpdatesWait',
  'DiskFull',
  'InodesFull',
  'DiskReadOnly',
  'DiskFails',
  'MemoryLow',
  'ClockOff',
  'UnitFailed',
  /** Manually started containers have not restarted since skep stopped Docker. */
  'ContainersOff',
  /** Docker should have renewed the node's certificate by now. */
  'CertificateEnds',
  /** ext4 has found errors since the server booted, and continues to write. */
  'FileSystemErrors',
  /** Docker responds, but no script runs on the server, so all other conditions are unknown. */
  'HostChecksFail',
] as const;
export type HostConditionName = (typeof HOST_CONDITIONS)[number];

export interface HostCondition {
  readonly sign: HostConditionName;
  /**
   * The subject: packages, a disk, a time. Must not contain numbers that change on every probe, since any difference
   * rewrites the status.
   */
  readonly what: string;
  /** Start time in ms since the epoch, if known. */
  readonly since?: number;
  /** The package manager, where relevant. */
  readonly system?: 'apt' | 'dnf';
  /** With `RebootBarred`: true if someone at the console can complete the boot, so an operator may still request it. */
  readonly atConsole?: true;
  /** With `ClockOff`: seconds by which the server's clock is ahead of skep's. */
  readonly aheadS?: number;
}

/** The maximum offset from the median clock, in seconds. Certificates fail at one hour. */
export const MAX_CLOCK_SKEW_S = 30;

/**
 * Each server's conditions, by name. If most clocks differ from skep's, its own clock is assumed wrong and they are not
 * reported.
 */
export function hostConditionsOf(
  machines: readonly { readonly id: string; readonly signs?: readonly HostCondition[] }[],
): ReadonlyMap<string, readonly HostCondition[]> {
  const clockOffsets = machines.map(({ signs = [] }) => signs.find(({ sign }) => sign === 'ClockOff')?.aheadS ?? 0);
  const median = [...clockOffsets].sort((a, b) => a - b)[Math.floor((clockOffsets.length - 1) / 2)] ?? 0;
  const isShown = ({ aheadS }: HostCondition): boolean =>
    aheadS === undefined || Math.abs(aheadS - median) >= MAX_CLOCK_SKEW_S;
  return new Map(
    machines.flatMap(({ id, signs = [] }) => {
      const needsReboot = signs.some(({ sign }) => sign === 'RebootNeeded');
      const shown = signs.filter(
        (condition) => isShown(condition) && (needsReboot || condition.sign !== 'RebootBarred'),
      );
      return shown.length > 0 ? [[id, shown] as const] : [];
    }),
  );
}
