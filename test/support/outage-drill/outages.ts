import { SERVICE_IMAGE } from '../engine/real-engine.ts';

/** The outages of the drill. Each service has one task, which answers on a host port of its node. */

export interface DrillTools {
  /** docker, on the manager. */
  docker(...args: string[]): Promise<string>;
  /** Changes the only service of a stack in its compose file. */
  redeploy(
    stack: string,
    change: { readonly command?: readonly string[]; readonly healthcheck?: object },
  ): Promise<void>;
  disconnectWorker(): Promise<void>;
}

export interface Outage {
  readonly what: string;
  /** `STACK_app` is the service of a declared stack. */
  readonly service: string;
  /** Outages of the second wave start while those of the first have been notified, and continue. */
  readonly wave: 1 | 2;
  readonly isInCi?: true;
  readonly onWorker?: true;
  /** For `docker service create`. */
  readonly flags?: readonly string[];
  /** Docker shows a running task most of the time. The loop starts with the second crash, this long after the first. */
  readonly crashesEveryMs?: number;
  /** Text that the notification must contain. */
  readonly says: RegExp;
  cause(tools: DrillTools, service: string): Promise<unknown>;
}

const update =
  (...flags: string[]): Outage['cause'] =>
  ({ docker }, service) =>
    docker('service', 'update', '--detach', '--no-resolve-image', ...flags, service);

const stackOf = (service: string): string => service.replace(/_app$/, '');

const killContainer: Outage['cause'] = async ({ docker }, service) =>
  docker('kill', await docker('ps', '-q', '--filter', `label=com.docker.swarm.service.name=${service}`));

export const OUTAGES: readonly Outage[] = [
  {
    what: 'an update to a process that exits at once',
    service: 'exits',
    wave: 1,
    isInCi: true,
    says: /exits with code 3/,
    cause: update('--args', 'sh -c "exit 3"'),
  },
  {
    what: 'an update to an image that does not exist',
    service: 'noimage',
    wave: 1,
    says: /image|registry/,
    cause: update('--image', `127.0.0.1:1/${SERVICE_IMAGE}`),
  },
  {
    what: 'a typo in a constraint',
    service: 'typo',
    wave: 1,
    says: /node\.labels\.teir/,
    cause: update('--constraint-add', 'node.labels.teir==web'),
  },
  {
    what: 'a bind mount whose source is missing',
    service: 'nomount',
    wave: 1,
    says: /\/no\/such\/directory/,
    cause: update('--mount-add', 'type=bind,source=/no/such/directory,target=/data'),
  },
  {
    what: 'a killed container that Docker does not restart',
    service: 'killed',
    wave: 1,
    flags: ['--restart-condition', 'none'],
    says: /is down/,
    cause: killContainer,
  },
  {
    what: 'a process that crashes after 10 seconds',
    service: 'latecrash',
    wave: 1,
    isInCi: true,
    crashesEveryMs: 20_000,
    says: /exits with code 4/,
    cause: update('--args', 'sh -c "serve & sleep 10; exit 4"'),
  },
  {
    what: 'a deployment of a command that does not exist',
    service: 'blog_app',
    wave: 1,
    says: /blog_app (in drill )?is (down|degraded|crashing)/,
    cause: (tools, service) => tools.redeploy(stackOf(service), { command: ['/no/such/program'] }),
  },
  {
    what: 'a deployment whose task never becomes healthy',
    service: 'shop_app',
    wave: 2,
    isInCi: true,
    says: /shop_app (in drill )?is (down|crashing)/,
    cause: (tools, service) =>
      tools.redeploy(stackOf(service), {
        command: ['sleep', '1000'],
        healthcheck: { test: ['CMD', 'false'], start_period: '1h' },
      }),
  },
  {
    what: 'a deployment that succeeds, and crashes after 25 seconds',
    service: 'api_app',
    wave: 2,
    crashesEveryMs: 35_000,
    says: /exits with code 5/,
    cause: (tools, service) => tools.redeploy(stackOf(service), { command: ['sh', '-c', 'serve & sleep 25; exit 5'] }),
  },
  {
    what: 'a service of a stack that is removed by hand, with drift: Report',
    service: 'wiki_app',
    wave: 2,
    says: /wiki_app does not exist/,
    cause: ({ docker }, service) => docker('service', 'rm', service),
  },
  {
    what: 'an update whose task never becomes healthy, and never fails',
    service: 'hangs',
    wave: 2,
    says: /hangs (in drill )?is down/,
    cause: update(
      '--args',
      'sleep 1000',
      '--health-cmd',
      'false',
      '--health-start-period',
      '1h',
      '--health-start-interval',
      '1m',
    ),
  },
  {
    what: 'an update whose health check fails',
    service: 'unhealthy',
    wave: 2,
    says: /health check/,
    cause: update('--args', 'sleep 1000', '--health-cmd', 'false', '--health-interval', '3s', '--health-retries', '1'),
  },
  {
    what: 'a global service that cannot start',
    service: 'everywhere',
    wave: 2,
    flags: ['--mode', 'global'],
    says: /everywhere (in drill )?is (down|degraded|crashing)/,
    cause: update('--entrypoint', '/no/such/program'),
  },
  {
    what: 'a host port that another service has',
    service: 'portclash',
    wave: 2,
    says: /port/,
    cause: update('--publish-add', 'mode=host,target=9999,published=9000'),
  },
  {
    what: 'a node with a pinned service that is cut off',
    service: 'pinned',
    wave: 2,
    onWorker: true,
    says: /is down: .*it ran tasks of/,
    cause: (tools) => tools.disconnectWorker(),
  },
  {
    what: 'the same node, with the pinned service of a stack',
    service: 'mail_app',
    wave: 2,
    onWorker: true,
    says: /pinned is down[\s\S]*mail_app is down|mail_app is down[\s\S]*pinned is down/,
    cause: async () => {},
  },
];
