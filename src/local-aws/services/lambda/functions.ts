import { readFileSync } from 'node:fs';
import { addAbortSignal } from 'node:stream';
import { Hono } from 'hono';
import type { Clock } from '../../../base/clock.ts';
import type { Random } from '../../../base/random.ts';
import { ensureContainerExists, removeContainer, startContainer } from '../../../docker/containers.ts';
import type { Engine } from '../../../docker/engine.ts';
import { createExecStream } from '../../../docker/exec-stream.ts';
import { keyOf } from '../../protocol/caller.ts';
import type { AwsCaller } from '../../protocol/service.ts';
import { withHighestFreeAddress } from '../ec2/addresses.ts';
import type { Body } from '../ec2/container-configs.ts';
import { type GuestListener, startGuestSession } from '../ec2/guest-protocol.ts';
import { createImages, FUNCTION_IMAGE } from '../ec2/images.ts';
import type { InlineFunction } from './inline-function.ts';

interface FunctionsOptions extends Pick<GuestListener, 'answer'> {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly random: Random;
  /** Reports slow operations to the user. */
  notify(text: string): void;
  readonly closed: AbortSignal;
}

/** The outcome of an invocation. */
export interface InvocationResult {
  /** The body that the function PUT to the event's `ResponseURL`. Empty if it sent none. */
  readonly answer: string;
  /** How the function exited, such as `ended with 1`. */
  readonly end: string;
  /** The tail of the function's output. */
  readonly output: string;
}

export interface Functions {
  /** Resolves once the image with Python and Node is available. */
  ready(signal: AbortSignal): Promise<unknown>;
  /**
   * Invokes a function with an event, in a dedicated container.
   *
   * @param container the container name. A leftover container of that name is removed first.
   */
  run(
    container: string,
    lambda: InlineFunction,
    event: Readonly<Record<string, unknown>>,
    owner: AwsCaller,
    signal: AbortSignal,
  ): Promise<InvocationResult>;
  /** Resolves once all containers are removed, including those of aborted invocations. */
  close(): Promise<void>;
}

const read = (name: string): string =>
  readFileSync(new URL(`../../../../manifests/functions/${name}`, import.meta.url), 'utf8');
const RUNTIME_FILES = {
  '/opt/skep/function.py': read('function.py'),
  '/opt/skep/run.py': read('run.py'),
  '/opt/skep/run.js': read('run.js'),
  '/opt/skep/cfnresponse.py': read('cfnresponse.py'),
  // Node searches every ancestor directory of the code for modules.
  '/var/node_modules/cfn-response/index.js': read('cfn-response.js'),
};
const LANGUAGES = {
  python: { file: '/var/task/index.py', command: ['python3', '/opt/skep/run.py'] },
  nodejs: { file: '/var/task/index.js', command: ['node', '/opt/skep/run.js'] },
} as const;

/** The address of manifests/functions/function.py inside the container. */
const RUNTIME_ADDRESS = '127.0.0.1';
const RESPONSE_PATH = '/ResponseURL';

export function createFunctions(options: FunctionsOptions): Functions {
  const { engine, random, answer } = options;
  const imageOf = createImages(options);
  /** Keyed by container name. */
  const running = new Map<string, Promise<unknown>>();

  const run: Functions['run'] = async (container, lambda, event, owner, signal) => {
    let result: InvocationResult = { answer: '', end: 'was aborted', output: '' };
    const app = new Hono()
      .put(RESPONSE_PATH, async ({ req }) => {
        result = { ...result, answer: await req.text() };
        return new Response();
      })
      .post('/ended', async ({ req }) => {
        result = { ...result, ...(await req.json()) };
        return new Response();
      })
      .all('*', ({ req }) => answer(req.raw));
    const files = {
      ...RUNTIME_FILES,
      [LANGUAGES[lambda.language].file]: lambda.code,
      '/opt/skep/function.json': JSON.stringify({
        command: LANGUAGES[lambda.language].command,
        handler: lambda.handler,
        limit: lambda.limitS,
        isInVpc: lambda.vpc !== '',
        event: { ...event, ResponseURL: `https://${RUNTIME_ADDRESS}${RESPONSE_PATH}` },
        context: contextOf(lambda, random),
        environment: environmentOf(lambda, owner),
      }),
    };

    async function start(body: Body = {}): Promise<void> {
      await ensureContainerExists(engine, container, { ...bodyOf(lambda), ...body }, signal, files);
      const query = { stream: true, stdin: true, stdout: true, stderr: true };
      const call = { method: 'POST', path: `/containers/${container}/attach`, query, body: query } as const;
      const stream = addAbortSignal(signal, createExecStream(await engine.hijack(call, signal)));
      const session = startGuestSession(stream, {}, { answer: app.fetch, onAddress: () => {}, onSignal: () => {} });
      await Promise.all([session.closed, startContainer(engine, container, signal)]);
    }

    await removeContainer(engine, container, signal);
    try {
      await (lambda.vpc
        ? withHighestFreeAddress(engine, { name: container, network: lambda.vpc }, start, signal)
        : start());
      return result;
    } finally {
      // Remove the container even after an abort.
      await removeContainer(engine, container, options.closed).catch(() => {});
    }
  };
  return {
    ready: (signal) => imageOf(FUNCTION_IMAGE, signal),
    run(container, ...args) {
      // An aborted invocation may still be running.
      const previous = running.get(container) ?? Promise.resolve();
      const invocation = previous.catch(() => {}).then(() => run(container, ...args));
      running.set(container, invocation);
      return invocation.finally(() => running.get(container) === invocation && running.delete(container));
    },
    close: async () => void (await Promise.allSettled(running.values())),
  };
}

const bodyOf = ({ vpc }: InlineFunction): Body => ({
  Image: FUNCTION_IMAGE,
  Entrypoint: ['python3', '/opt/skep/function.py'],
  Cmd: [],
  OpenStdin: true,
  // The container exits when the attached process does.
  StdinOnce: true,
  HostConfig: { NetworkMode: vpc || 'none', CapAdd: vpc ? ['NET_ADMIN'] : [], LogConfig: { Type: 'none' } },
});

const environmentOf = ({ name, memoryMb, handler, variables }: InlineFunction, { account, region }: AwsCaller) => ({
  AWS_ENDPOINT_URL: `http://${RUNTIME_ADDRESS}`,
  AWS_REGION: region,
  AWS_DEFAULT_REGION: region,
  AWS_ACCESS_KEY_ID: keyOf(account),
  AWS_SECRET_ACCESS_KEY: 'none',
  AWS_SESSION_TOKEN: 'none',
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_LAMBDA_FUNCTION_NAME: name,
  AWS_LAMBDA_FUNCTION_MEMORY_SIZE: memoryMb,
  LAMBDA_TASK_ROOT: '/var/task',
  _HANDLER: handler,
  ...variables,
});

/** The Lambda context object. Each invocation gets its own log stream, like a function's first invocation on AWS. */
const contextOf = ({ name, arn, memoryMb }: InlineFunction, random: Random) => ({
  function_name: name,
  function_version: '$LATEST',
  invoked_function_arn: arn,
  memory_limit_in_mb: memoryMb,
  aws_request_id: random.id(32),
  log_group_name: `/aws/lambda/${name}`,
  log_stream_name: `${name}-${random.id(32)}`,
});
