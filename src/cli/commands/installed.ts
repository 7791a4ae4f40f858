import process from 'node:process';
import { text } from 'node:stream/consumers';
import { describeError } from '../../base/events.ts';
import { badInput, CliError, EXIT } from '../../base/exit.ts';
import { withTimeout } from '../../base/limit.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { CopyRequest, CopyResponses } from '../../model/installed/protocol.ts';
import { type AddCommand, print } from '../command.ts';
import type { CliContext } from '../context.ts';
import { pathsOf } from '../files/paths.ts';

/** A publication includes a transfer to each manager, and may be repeated. */
const TIMEOUT_MS = { publish: 180_000, other: 15_000 } as const;

export const addInstalled: AddCommand = ({ register, context, action }) => {
  const installed = register('installed', { runs: 'here' }).description(
    'Query the copy of skep on this manager. Other commands run these over SSH.',
  );
  installed
    .command('status')
    .description("Print this copy's role, version and files, and the leader, as JSON.")
    .action(action(async () => printJson(await call({ kind: 'report' }, context), context)));
  installed
    .command('files')
    .description('Print the files that are in effect, including secrets, as JSON.')
    .action(action(async () => printJson(await call({ kind: 'get-files' }, context), context)));
  installed
    .command('publish')
    .description('Read files as JSON from stdin, and put them into effect on all managers.')
    .action(action(() => publish(context)));
  installed
    .command('submit')
    .description('Read a request as JSON from stdin, and wait until the leader has accepted it.')
    .action(action(() => submit(context)));
  installed
    .command('check')
    .description('Verify that this version can read the cluster record and plan the cluster. Changes nothing.')
    .action(
      action(async () => {
        const { cluster } = await call({ kind: 'report' }, context);
        const { checkInstalled } = await import('../../operations/preview/check-installed.ts');
        await checkInstalled(cluster, pathsOf({}, context), context);
        print(context, `skep ${context.version} can manage ${cluster}.`);
        return EXIT.success;
      }),
    );
};

function printJson(value: unknown, context: CliContext): number {
  print(context, JSON.stringify(value));
  return EXIT.success;
}

async function call<Request extends CopyRequest>(
  request: Request,
  { env, clock, signal }: CliContext,
): Promise<CopyResponses[Request['kind']]> {
  const home = env.SKEP_INSTALLED;
  if (!home) throw badInput('This command works only on a manager on which skep is installed.');
  const { callLocalCopy } = await import('../intents/local-copy.ts');
  const limitMs = request.kind === 'publish' ? TIMEOUT_MS.publish : TIMEOUT_MS.other;
  return withTimeout(clock, limitMs, signal, (inner) => callLocalCopy(home, request, inner)).catch((error) => {
    throw error instanceof CliError ? error : new CliError(`The installed skep failed: ${describeError(error)}`);
  });
}

async function publish(context: CliContext): Promise<number> {
  if (context.isStdinTTY) throw badInput('This command reads JSON from stdin.');
  const { publishRequestSchema } = await import('../../model/installed/file-set.ts');
  const input: unknown = await text(process.stdin)
    .then(JSON.parse)
    .catch(() => null);
  const parsed = publishRequestSchema.safeParse(input);
  if (!parsed.success) {
    const [issue] = parsed.error.issues;
    throw badInput(`stdin is not a valid publish request: ${[...(issue?.path ?? []), issue?.message].join(': ')}`);
  }
  const result = await call({ kind: 'publish', request: parsed.data }, context);
  printJson(result, context);
  return result.kind === 'published' || result.kind === 'unchanged' ? EXIT.success : EXIT.failure;
}

async function submit(context: CliContext): Promise<number> {
  if (context.isStdinTTY) throw badInput('This command reads JSON from stdin.');
  const { cluster } = await call({ kind: 'report' }, context);
  const [{ intentSchema }, { submitToLocalCopy }] = await Promise.all([
    import('../../model/record.ts'),
    import('../intents/local-copy.ts'),
  ]);
  const intent = await text(process.stdin)
    .then((json) => intentSchema.parse(JSON.parse(json)))
    .catch(() => Promise.reject(badInput('stdin is not a valid request.')));
  await submitToLocalCopy(context.env.SKEP_INSTALLED ?? '', { cluster: cluster as ClusterName, intent }, context);
  return EXIT.success;
}
