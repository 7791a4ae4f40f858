import { badInput, EXIT } from '../../base/exit.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { printable } from '../../report/printable.ts';
import { dayAndTime } from '../../report/time.ts';
import { type AddCommand, print } from '../command.ts';
import type { CliContext } from '../context.ts';
import { type SyncFlags, syncReady, withSync } from '../edit/sync.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { parsePositiveDuration } from '../flags.ts';

type Flags = PathFlags & SyncFlags & { readonly for?: number };

/** `web=5`, `5`, `web=2..10`. */
const SIZE_PATTERN = /^(?:([a-z0-9-]+)=)?(\d{1,6})(?:\.\.(\d{1,6}))?$/;

export const addScale: AddCommand = ({ register, context, action }) => {
  const command = register('scale', (flags) =>
    // A temporary size is a request to the controller, not an edit.
    flags.for === undefined ? { runs: 'onStatusCopy', editsFiles: true } : { runs: 'onLeader' },
  )
    .description('Set the size of a pool in the spec file.')
    .argument('<name>', 'the cluster')
    .argument('<[pool=]n>', 'e.g. 5 (the first worker pool), web=5, managers=3, or web=2..10 to autoscale')
    .option(
      '--for <duration>',
      'set a temporary minimum of n nodes for an autoscaled pool, e.g. 2h',
      parsePositiveDuration,
    );
  withPaths(withSync(command), 'specs', 'status', 'state').action(
    action(async (name: string, sizeArgument: string, flags: Flags) => {
      const [, pool = null, minText, maxText] = SIZE_PATTERN.exec(sizeArgument) ?? [];
      if (minText === undefined)
        throw badInput(`${sizeArgument}: expected N, POOL=N or POOL=MIN..MAX, e.g. web=5 or web=2..10`);
      const [{ findClusterSpec }, { changeSpec, assertNotAutoscaled, sizeChange }] = await Promise.all([
        import('../../spec-files/find-spec.ts'),
        import('../../spec-files/change-spec.ts'),
      ]);
      const paths = pathsOf(flags, context);
      const located = await findClusterSpec(name, paths);
      const { spec } = located.document;
      if (spec === null) throw badInput(`the spec of ${name} has errors: ${SKEP.validate(located.file.path)}`);
      const count = Number(minText);
      if (flags.for !== undefined) {
        if (maxText !== undefined) throw badInput(`${sizeArgument}: --for requires a single number, e.g. web=6`);
        return requestTemporaryMinimum(spec, { pool, count, forMs: flags.for }, paths, context);
      }
      if (maxText === undefined) assertNotAutoscaled(spec, count, pool);
      const change = sizeChange(spec, maxText === undefined ? count : { min: count, max: Number(maxText) }, pool);
      const changed = await changeSpec(located, [change]);
      print(context, changed.lines.map(printable));
      return syncReady(changed.spec, flags, paths, context);
    }),
  );
};

/** Requests a temporary minimum size for an autoscaled pool, without changing the spec file. */
async function requestTemporaryMinimum(
  { metadata: { name }, spec }: ClusterSpec,
  { pool, count, forMs }: { readonly pool: string | null; readonly count: number; readonly forMs: number },
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const [{ submitIntent }, { rangeOf }] = await Promise.all([
    import('../intents/submit-intent.ts'),
    import('../../model/cluster-spec/pool-count.ts'),
  ]);
  const workerPool = pool === null ? spec.workers[0] : spec.workers.find((candidate) => candidate.name === pool);
  const range = workerPool ? rangeOf(workerPool.count) : null;
  if (!workerPool || range === null)
    throw badInput(
      `${pool ?? 'the pool'} has no autoscaling range, which --for requires. To set one: ${SKEP.scale(name, workerPool?.name ?? 'web', '2..10')}`,
    );
  if (count > range.max)
    throw badInput(
      `${workerPool.name} is limited to ${range.max} nodes. To raise the maximum: ${SKEP.scale(name, workerPool.name, `${range.min}..${count}`)}`,
    );
  const until = context.clock.now() + forMs;
  await submitIntent(
    name,
    { kind: 'scale', reason: null, until, size: { pool: workerPool.name, count } },
    paths,
    context,
  );
  print(context, `${name}: at least ${count} nodes requested for ${workerPool.name} until ${dayAndTime(until)}.`);
  return EXIT.success;
}
