import { describeEngineBug } from '../swarm/engine-bugs.ts';
import { cronWarnings } from './cron-syntax.ts';
import type { ClusterSpec } from './schema.ts';

/** Warnings about a valid spec. */
export function warningsOf({ spec }: ClusterSpec): readonly string[] {
  return [
    ...(spec.managers.count === 1
      ? ['spec.managers.count: 1 manager tolerates no loss: the swarm cannot be changed while the manager is down']
      : []),
    ...(spec.care?.reboot === 'WhenNeeded' && spec.maintenance.windows.length === 0
      ? ['spec.care.reboot: there is no window in spec.maintenance, so servers may reboot at any time']
      : []),
    ...cronWarnings(spec.backups?.at ?? '').map((warning) => `spec.backups.at: ${warning}`),
    ...spec.maintenance.windows.flatMap(({ start }) =>
      cronWarnings(start).map((warning) => `spec.maintenance.windows: ${warning}`),
    ),
    ...engineVersionWarnings(spec.engine.version),
    ...(hasWrongRootDevice(spec.aws)
      ? [
          `spec.aws.image.rootDevice: is ${spec.aws?.image?.rootDevice}, but Ubuntu images boot from /dev/sda1: use that device`,
        ]
      : []),
    ...((spec.stacks ?? []).length > 0 && hasNoSshRoute(spec.aws)
      ? [
          'spec.stacks: skep deploys stacks over SSH, but the controller has no route into the VPC of this cluster: set spec.aws.access.ssh.proxyCommand, or run the controller in spec.aws.network.vpcId',
        ]
      : []),
    ...(mixesArchitectures(spec)
      ? [
          'spec.aws.image: all machines use this image, but the instance types mix Arm and non-Arm processors: EC2 will reject one of the two',
        ]
      : []),
  ];
}

/** Without a proxy command, ssh connects to a private address, which only a host in the same VPC reaches. */
const hasNoSshRoute = (aws: ClusterSpec['spec']['aws']): boolean =>
  aws !== undefined && aws.template === null && aws.network.vpcId === null && aws.access.ssh.proxyCommand === null;

function engineVersionWarnings(version: string | null): readonly string[] {
  const bug = version === null ? null : describeEngineBug(version);
  return bug === null ? [] : [`spec.engine.version: ${bug}`];
}

/** Types with an Arm processor have a `g` after their generation: t4g, m7gd, im4gn (Amazon EC2 Instance Types Guide). */
export const isArm = (type: string): boolean => /^([a-z]+\d+[a-z]*g[a-z]*|a1)\./.test(type);

function mixesArchitectures({ provider, managers, workers, aws }: ClusterSpec['spec']): boolean {
  const types = [managers, ...workers].map(({ machine }) => isArm(machine?.instanceType ?? ''));
  return provider === 'aws' && aws?.template === null && new Set(types).size > 1;
}

/**
 * Whether the image probably boots from a different device. The spec does not state the image's OS, but the SSM
 * parameter or SSH user usually reveals it.
 */
const hasWrongRootDevice = (aws: ClusterSpec['spec']['aws']): boolean =>
  aws?.image !== undefined &&
  aws.image.rootDevice !== '/dev/sda1' &&
  (aws.access.ssh.user === 'ubuntu' || /\/canonical\/|ubuntu/.test(aws.image.ssm ?? ''));
