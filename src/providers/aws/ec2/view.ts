import type { InstanceView, KeptDisk } from '../../../model/instance.ts';
import type { Machine } from '../../../model/observed.ts';
import type { Ec2Instance } from './api.ts';
import type { Reading } from './readings.ts';

/** What this process has recently done to an instance. */
export interface RecentChanges {
  /** EC2 has accepted a start, but may still list the instance as stopped. */
  readonly isStarting: boolean;
  readonly protectionError: string | undefined;
  readonly couldNotClearMark: boolean;
}

/** Corrects the view of a machine, which comes from Auto Scaling and its agent, by what EC2 reports. */
export function withInstance(machine: Machine, reading: Reading, recent: RecentChanges, mayProtect: boolean): Machine {
  const instance = reading.instances.get(machine.id);
  const { unhealthy: isMarked, ...rest } = machine;
  if (!instance || instance.state === 'unknown')
    return machine.engine === null ? { ...machine, instance: { state: 'unknown' } } : machine;
  const { type, subnet, failedCheck, event, root } = instance;
  // The agent's report is more recent than the reading.
  const state = machine.engine
    ? 'running'
    : instance.state === 'stopped' && recent.isStarting
      ? 'pending'
      : instance.state;
  const isEnding = state === 'terminated' || state === 'shutting-down';
  const isStartable = state === 'stopped' && machine.state !== 'unknown' && !machine.standby && !machine.leaving;
  const hasStaleMark = isMarked && state === 'running' && !failedCheck && !recent.couldNotClearMark;
  const view: InstanceView = {
    state,
    ...(type && { type }),
    ...(subnet && { subnet }),
    ...(failedCheck && { failedCheck }),
    ...(event && { event }),
    ...(hasStaleMark && { hasStaleMark }),
    ...(root?.isKept && { isDiskKept: true }),
    ...(mayProtect && root && !isEnding && { protection: protectionOf(instance, reading, recent.protectionError) }),
  };
  const isUnhealthy = isEnding || (isMarked && (failedCheck !== undefined || (state === 'stopped' && !isStartable)));
  return {
    ...rest,
    instance: view,
    ...(isUnhealthy && { unhealthy: true }),
    ...(machine.engine === null && { detail: detailOf(view) ?? machine.detail }),
    ...(isStartable && {
      state: 'stopped',
      detail: 'skep starts a stopped instance unless it is in Standby or the cluster is paused',
    }),
    ...(state === 'pending' && machine.state === 'running' && { state: 'booting' }),
  };
}

function detailOf({ state, failedCheck }: InstanceView): string | null {
  if (failedCheck) return `its ${failedCheck} status check fails in EC2`;
  return state === 'running' || state === 'pending' ? null : `its instance is ${state}`;
}

/** Attributes that an operator set on an instance that skep has never protected do not count, so skep leaves them alone. */
function protectionOf(
  { id, isSpot, root }: Ec2Instance,
  { disks, undeletable }: Reading,
  error: string | undefined,
): NonNullable<InstanceView['protection']> {
  const isTagged = disks.some(({ volume }) => volume === root?.volume);
  const settings = [isTagged && root?.isKept, ...(isSpot ? [] : [undeletable.has(id)])];
  const state = settings.every(Boolean) ? 'on' : settings.some(Boolean) ? 'partial' : 'off';
  return { state, ...(isSpot && { isSpot }), ...(error && { error }) };
}

/** @param isGoing also returns the disks that are still attached to their own instances, which are terminating */
export const keptDisksIn = ({ disks }: Reading, isGoing: boolean): readonly KeptDisk[] =>
  disks.filter(({ machine, attachedTo }) => isGoing || attachedTo !== machine);
