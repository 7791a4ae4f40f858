import { isSystemPath } from '../../../model/data/admission.ts';
import type { DatabaseMethodName } from '../../../model/data/snapshot.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { isLocalFolder } from '../../../model/swarm/local-data-item.ts';
import type { ContainerMount } from './job.ts';

/** The volume that the twin shares with the data container, and its path in both. */
export const EXCHANGE = { Type: 'volume', Source: 'skep-twin', Target: '/skep-twin' } as const;

/** The planner, drains and backups ignore everything that has these labels. */
export const TWIN_LABELS = { [LABEL.kind]: 'data', [LABEL.data]: 'discard', [LABEL.backup]: 'none' } as const;

/** Waits up to 30 minutes for the data container, whose image may have to be pulled, to provide the scripts. */
const WAIT_FOR_SCRIPTS = `for i in $(seq 9000); do [ ! -e ${EXCHANGE.Target}/ready ] || exec sh ${EXCHANGE.Target}/twin.sh "$0"; sleep 0.2; done`;

/** The fields of a service's task template that the twin changes or needs. Other container fields are copied. */
export interface TaskTemplate {
  readonly ContainerSpec: {
    readonly Image: string;
    readonly Command?: readonly string[] | null;
    readonly Args?: readonly string[] | null;
    readonly Env?: readonly string[] | null;
    readonly Mounts?: readonly ContainerMount[] | null;
  };
  readonly Resources?: { readonly Limits?: object | null } | null;
}

export interface TwinPlan {
  readonly method: DatabaseMethodName;
  readonly nodeId: string;
  readonly networkId: string;
  /** What the twin mounts instead of each of the service's mounts. */
  readonly mounts: readonly ContainerMount[];
}

/** The name of the twin's service and network. A node has at most one twin. */
export const twinName = (nodeId: string): string => `skep-twin-${nodeId}`;

/**
 * A task without networks would be attached to docker0. An internal overlay network has no gateway, the node has no
 * interface on it, and the twin is its only member.
 */
export const twinNetwork = (nodeId: string) => ({
  Name: twinName(nodeId),
  Driver: 'overlay',
  Internal: true,
  CheckDuplicate: true,
  Labels: TWIN_LABELS,
});

/** The service's image, environment, user, secrets and configs, without its ports, networks, labels and placement. */
export function twinSpec({ ContainerSpec, Resources }: TaskTemplate, { method, nodeId, networkId, mounts }: TwinPlan) {
  return {
    Name: twinName(nodeId),
    Labels: TWIN_LABELS,
    Mode: { Replicated: { Replicas: 1 } },
    EndpointSpec: { Mode: 'dnsrr' },
    TaskTemplate: {
      ContainerSpec: {
        ...ContainerSpec,
        Labels: TWIN_LABELS,
        // twin.sh runs the service's own command.
        Command: ['sh', '-c', WAIT_FOR_SCRIPTS, method],
        Args: [],
        Mounts: [...mounts, { ...EXCHANGE, VolumeOptions: { Labels: TWIN_LABELS } }],
        Healthcheck: { Test: ['NONE'] },
        // Before version 26, Docker forwards the DNS queries of internal networks through the node's resolver.
        DNSConfig: { Nameservers: ['127.0.0.1'] },
        // twin.sh signals the server, which runs as another user.
        CapabilityDrop: [],
        StopSignal: 'SIGKILL',
      },
      // The live task may hold the reservations that the node has room for.
      Resources: { Limits: Resources?.Limits },
      Placement: { Constraints: [`node.id==${nodeId}`] },
      Networks: [{ Target: networkId }],
      RestartPolicy: { Condition: 'none' },
      // The service's log driver may send to another host.
      LogDriver: { Name: 'none' },
    },
  };
}

/** A twin that starts and stops as the service's own task does. */
export function isolatedServerSpec(template: TaskTemplate, plan: TwinPlan) {
  const spec = twinSpec(template, plan);
  const { Labels, Healthcheck, DNSConfig } = spec.TaskTemplate.ContainerSpec;
  const ContainerSpec = { ...template.ContainerSpec, Labels, Healthcheck, DNSConfig, Mounts: plan.mounts };
  return { ...spec, TaskTemplate: { ...spec.TaskTemplate, ContainerSpec } };
}

/**
 * Replaces a mount that has no staging space. Returns no mount for sockets and devices, which work even when they are
 * mounted read-only, a read-only mount for the node's own files, and an anonymous volume for other writable mounts.
 */
export function isolatedMount(mount: ContainerMount): readonly ContainerMount[] {
  const { Type, Source = '', Target, ReadOnly } = mount;
  if (Type === 'tmpfs') return [mount];
  if (Type === 'bind' && !isLocalFolder(Source))
    return /^\/etc\/(localtime|timezone)$/.test(Source) ? [{ ...mount, ReadOnly: true }] : [];
  if (Type === 'bind' && isSystemPath(Source)) return [{ ...mount, ReadOnly: true }];
  return [ReadOnly ? mount : { Type: 'volume', Target, VolumeOptions: { Labels: TWIN_LABELS } }];
}

/** The command that Docker runs for the service: its entrypoint replaces both the image's entrypoint and its arguments. */
export function commandOf(
  { Command, Args }: TaskTemplate['ContainerSpec'],
  image: { readonly Entrypoint?: readonly string[] | null; readonly Cmd?: readonly string[] | null },
): readonly string[] {
  const command = Command?.length
    ? [...Command, ...(Args ?? [])]
    : [...(image.Entrypoint ?? []), ...(Args?.length ? Args : (image.Cmd ?? []))];
  // An entrypoint of [""] only removes that of the image.
  return command[0] === '' ? command.slice(1) : command;
}
