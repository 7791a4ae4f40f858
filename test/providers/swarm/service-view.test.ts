import { describe, expect, it } from 'vitest';
import type { ApiMount, ApiService } from '../../../src/providers/swarm/api.ts';
import { parseService } from '../../../src/providers/swarm/service-view.ts';
import { aService } from '../../support/planner/builders.ts';

describe('parseService', () => {
  const service = (Spec: Partial<ApiService['Spec']>): ApiService => ({
    ID: 's',
    Version: { Index: 9 },
    Spec: { Name: 'web', Mode: { Replicated: { Replicas: 3 } }, ...Spec },
  });

  it.each([
    ['crazymax/swarm-cronjob:1', ['TZ=Asia/Tokyo', 'TOKEN=secret'], [], 'Asia/Tokyo'],
    ['crazymax/swarm-cronjob:1', [], [], 'UTC'],
    ['crazymax/swarm-cronjob:1', [], [{ Type: 'bind', Source: '/etc/localtime', Target: '/etc/localtime' }], undefined],
    ['crazymax/swarm-cronjob:1', ['TZ=secret'], [], undefined],
    ['web:1', ['TZ=Asia/Tokyo'], [], undefined],
  ])('reads the time zone of swarm-cronjob only: %s %j', (Image, Env, Mounts, timeZone) => {
    expect(parseService(service({ TaskTemplate: { ContainerSpec: { Image, Env, Mounts } } })).timeZone).toBe(timeZone);
  });

  const mounting = (...Mounts: ApiMount[]) => parseService(service({ TaskTemplate: { ContainerSpec: { Mounts } } }));

  it.each([
    ['replicated', { Replicated: { Replicas: 3 } }, 3],
    ['global', { Global: {} }, null],
    ['replicated-job', { ReplicatedJob: { TotalCompletions: 4 } }, 4],
    ['global-job', { GlobalJob: {} }, null],
  ] as const)('parses a %s service', (mode, Mode, replicas) => {
    expect(parseService(service({ Mode }))).toMatchObject({ mode, replicas });
  });

  it('reports local volumes and writable bind mounts as local data', () => {
    expect(
      mounting(
        { Type: 'volume', Source: 'db', Target: '/db' },
        { Type: 'volume', Source: 'nfs', Target: '/n', VolumeOptions: { DriverConfig: { Name: 'nfs-plugin' } } },
        { Type: 'volume', Source: 'own', Target: '/o', VolumeOptions: { DriverConfig: { Name: 'local' } } },
        { Type: 'volume', Target: '/scratch' },
        { Type: 'bind', Source: '/srv', Target: '/srv' },
        { Type: 'bind', Source: '/etc', Target: '/etc', ReadOnly: true },
        { Type: 'bind', Source: '/var/run/docker.sock', Target: '/s' },
        { Type: 'tmpfs', Target: '/tmp' },
      ),
    ).toMatchObject({ localData: ['db', 'own', '/scratch', '/srv'], pluginData: ['nfs'] });
  });

  it('distinguishes anonymous, read-only, network and database mounts', () => {
    const driver = (type: string) => ({ DriverConfig: { Name: 'local', Options: { type } } });
    expect(
      mounting(
        { Type: 'volume', Target: '/tmp' },
        { Type: 'volume', Source: 'pg', Target: '/var/lib/postgresql/data' },
        { Type: 'volume', Source: 'pg', Target: '/mirror', ReadOnly: true },
        { Type: 'volume', Source: 'other', Target: '/var/lib/mysql', ReadOnly: true },
        { Type: 'volume', Source: 'share', Target: '/share', VolumeOptions: driver('nfs') },
        { Type: 'volume', Source: 'memory', Target: '/memory', VolumeOptions: driver('tmpfs') },
        { Type: 'bind', Source: '/srv/static', Target: '/static', ReadOnly: true },
      ),
    ).toMatchObject({
      anonymousData: ['/tmp'],
      readOnlyData: ['other', '/srv/static'],
      networkData: ['share'],
      databaseData: ['pg'],
    });
  });

  it('finds the data directory that PGDATA names', () => {
    const Mounts = ['/pg', '/p'].map((Target) => ({ Type: 'volume', Source: Target.slice(1), Target }));
    const view = parseService(service({ TaskTemplate: { ContainerSpec: { Env: ['PGDATA=/pg/17'], Mounts } } }));
    expect(view.databaseData).toEqual(['pg']);
  });

  it("applies Docker's defaults to omitted fields", () => {
    expect(parseService(service({}))).toEqual(aService('web', { id: 's', version: 9, replicas: 3 }));
  });

  it('reads the platforms of its image, and whether it needs devices', () => {
    const Placement = { Platforms: [{ Architecture: 'arm64', OS: 'linux' }] };
    const GenericResources = [{ DiscreteResourceSpec: { Kind: 'gpu', Value: 1 } }];
    const Spec = { TaskTemplate: { Placement, Resources: { Reservations: { GenericResources } } } };
    const platforms = [{ os: 'linux', arch: 'arm64' }];
    expect(parseService(service(Spec))).toMatchObject({ platforms, hasDevices: true });
  });

  it('reads the placement and restart settings', () => {
    const Spec: Partial<ApiService['Spec']> = {
      TaskTemplate: {
        Resources: { Reservations: { NanoCPUs: 5e8, MemoryBytes: 64 } },
        Placement: { Constraints: ['node.labels.tier==web'], MaxReplicas: 2 },
        RestartPolicy: { Condition: 'on-failure', MaxAttempts: 3 },
        ForceUpdate: 4,
      },
      UpdateConfig: { Order: 'start-first' },
      EndpointSpec: {
        Ports: [
          { Protocol: 'udp', PublishedPort: 53, PublishMode: 'host' },
          { Protocol: 'tcp', PublishMode: 'host' },
          { Protocol: 'tcp', PublishedPort: 80, PublishMode: 'ingress' },
        ],
      },
    };
    expect(parseService(service(Spec))).toMatchObject({
      reservations: { nanoCpus: 5e8, memoryBytes: 64 },
      constraints: ['node.labels.tier==web'],
      maxReplicasPerNode: 2,
      restart: 'on-failure',
      restartMaxAttempts: 3,
      forceUpdate: 4,
      updateOrder: 'start-first',
      hostPorts: ['53/udp'],
    });
  });

  it('keeps only the labels that skep uses, because others may contain passwords and status files are committed to git', () => {
    const read = {
      'skep.drain': 'surge',
      'com.docker.stack.namespace': 'shop',
      'com.docker.aws.lb.arn': 'arn:aws:acm:eu-west-1:1:certificate/1',
      'swarm.cronjob.enable': 'true',
    };
    const Labels = { ...read, 'traefik.http.middlewares.a.basicauth.users': 'ada:$apr1$x', 'homepage.widget.key': 'x' };
    expect(parseService(service({ Labels })).labels).toEqual(read);
  });

  it.each([
    ['updating', true],
    ['rollback_started', true],
    ['paused', false],
    ['completed', false],
  ])('%s: update in progress: %s', (State, updating) => {
    expect(parseService({ ...service({}), UpdateStatus: { State } })).toMatchObject({ updating });
  });
});
