import { Option } from 'commander';
import { badInput, CliError, EXIT } from '../../base/exit.ts';
import type { Paths } from '../../model/paths.ts';
import { stackRoutesOf } from '../../model/sites/route.ts';
import { filesHashOf } from '../../model/stack.ts';
import type { WaitTarget } from '../../operations/wait/evaluate-wait.ts';
import { printable } from '../../report/printable.ts';
import { readController, readStatus } from '../../report/status-files.ts';
import {
  formatValidationErrors,
  type LocatedSpec,
  readSpecArgument,
  readSpecDirectory,
  specsNamed,
  validationErrorsIn,
} from '../../spec-files/spec-files.ts';
import { type AddCommand, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { type PathFlags, pathsOf, withPaths } from '../files/paths.ts';
import { parsePositiveDuration, timeoutFlag } from '../flags.ts';
import type { WaitOptions } from '../wait/wait-for.ts';

interface Flags extends PathFlags {
  readonly file?: string;
  readonly for: WaitTarget['for'];
  readonly timeout: number;
  readonly wellFor?: number;
  readonly stack?: string;
}

export const addWait: AddCommand = ({ register, context, action }) => {
  const command = register('wait', {
    runs: 'onStatusCopy',
    needsCurrentStatus: 'toReport',
    coversAllClusters: true,
    mayOmitCluster: (args, _, options) => args.length === 0 && options.includes('stack'),
  })
    .description(
      'Wait until a cluster is Ready with its current spec, or is deleted. Fails immediately if the cluster is stalled or held, but --for Deployed ignores a change that waits for its maintenance window.',
    )
    .argument('[name]', 'the cluster; with --stack, by default the only one that the specs declare')
    .option('-f, --file <file>', 'wait until every cluster in this file has reached exactly this version of its spec')
    .addOption(
      new Option('--for <state>', 'Ready: the nodes; StacksReady: the stacks; Deployed: both, and no crash loop')
        .choices(['Ready', 'StacksReady', 'Deployed', 'Deleted'])
        .default('Ready'),
    )
    .addOption(
      new Option(
        '--stack <stack>',
        'evaluate only this stack, by default until it is Deployed. STACK@HASH waits for the end of the watch of that deployment',
      )
        .conflicts('file')
        .implies({ for: 'Deployed' }),
    )
    .option(
      '--well-for <duration>',
      'then require this state to last this long. A restarted task resets the timer. Fails on repeated restarts, and on any problem that would trigger a notification',
      parsePositiveDuration,
    )
    .addOption(timeoutFlag('time out after this long, not counting time spent healthy'));
  withPaths(command, 'specs', 'status', 'state').action(
    action(async (name: string | undefined, flags: Flags) => {
      if ((name === undefined) === (flags.file === undefined)) throw badInput('specify either NAME or --file FILE');
      if (flags.wellFor && flags.for === 'Deleted') throw badInput('--well-for cannot be used with --for Deleted');
      const paths = pathsOf(flags, context);
      if (flags.stack !== undefined && (flags.for === 'Ready' || flags.for === 'Deleted'))
        throw badInput(`--stack cannot be used with --for ${flags.for}`);
      if (name !== undefined && flags.stack?.includes('@')) {
        if (flags.wellFor) throw badInput("--well-for cannot be used with STACK@HASH: the stack's watch sets the time");
        const { waitForWatch } = await import('../wait/wait-for-watch.ts');
        return waitForWatch(name, flags.stack, { statusDir: paths.status, timeoutMs: flags.timeout }, context);
      }
      const targets =
        name === undefined
          ? await fileTargets(flags, context)
          : [await limitedToStack(await nameTarget(name, flags, paths, context), flags, paths)];
      // This is no error, because a script may start the controller and the wait together.
      if (flags.for !== 'Deleted' && (await readController(paths.status)) === null)
        printStderr(
          context,
          printable(`No controller has written to ${paths.status}. If one is running, check --status.`),
        );
      const { waitFor } = await import('../wait/wait-for.ts');
      const { timeout: timeoutMs, wellFor: wellForMs = 0 } = flags;
      // With `--well-for`, the first failure aborts the other waits, so that a pipeline fails fast.
      const controller = new AbortController();
      const signal = wellForMs === 0 ? context.signal : AbortSignal.any([context.signal, controller.signal]);
      const waits = targets.map(async (named) => {
        const request = { ...named, statusDir: paths.status, timeoutMs, wellForMs };
        const code = await waitFor(request, { ...context, signal });
        if (code !== EXIT.success) controller.abort();
        return code;
      });
      const codes = await Promise.all(waits); // no limit is needed: each wait only reads a small file
      if (context.env.SKEP_RELEASES_FILE) {
        const { exportReleases } = await import('../wait/export-releases.ts');
        await exportReleases(targets, paths.status, context);
      }
      return codes.find((code) => code !== EXIT.success) ?? EXIT.success;
    }),
  );
};

type NamedTarget = Pick<WaitOptions, 'name' | 'target' | 'nextSpecHash'>;

async function targetFor(local: LocatedSpec, flags: Flags, paths: Paths, context: CliContext): Promise<NamedTarget> {
  const { followExpectedSpec } = await import('../remote/expected-spec.ts');
  const nextSpecHash = flags.for === 'Deleted' ? undefined : await followExpectedSpec(local, paths, context);
  return { ...(await currentTargetFor(local, flags, paths, context)), nextSpecHash };
}

async function currentTargetFor(
  local: LocatedSpec,
  flags: Flags,
  paths: Paths,
  context: CliContext,
): Promise<NamedTarget> {
  const { readExpectedSpec } = await import('../remote/expected-spec.ts');
  const expected = flags.for === 'Deleted' ? null : await readExpectedSpec(local, 'lastRun', paths, context);
  const { document, file } = expected?.located ?? local;
  const { specHashOf } = await import('../../model/desired.ts');
  const specHash = document.spec === null ? null : specHashOf(document.spec);
  const { name, spec } = document;
  const { checkedOutCommit, localVersionOf } = await import('../../spec-files/delivery/local-version.ts');
  const checkedOut = await checkedOutCommit(file.path);
  const specTarget = {
    for: flags.for,
    specHash,
    ...(checkedOut && { checkedOut }),
    ...(expected && { keptStacks: expected.keptStacks }),
    ...(spec?.spec.controller && { needsController: true as const }),
  };
  const hasStacks = flags.for === 'StacksReady' || flags.for === 'Deployed';
  if (!hasStacks || !name || !spec) return { name: name ?? '', target: specTarget };
  const { readDeclaredStacks } = await import('../../operations/preview/observe-cluster.ts');
  const { readLastRelease } = await import('../../spec-files/delivery/last-push.ts');
  const read = await readDeclaredStacks(
    { cluster: name, spec, path: file.path },
    {},
    paths.specs,
    context,
    paths.state,
  );
  const all = read.filter((stack) => stack.name === (flags.stack ?? stack.name));
  // The controller has the files of a released stack. It must have seen the last release from this directory.
  const declaredStacks = all.filter(
    (one) => !one.desired?.isReleaseMissing && !expected?.keptStacks.includes(one.name),
  );
  const release = declaredStacks.length < all.length && spec.spec.controller && (await readLastRelease(name, paths));
  const target = { ...specTarget, ...(release && { release }) };
  const stacks = Object.fromEntries(
    declaredStacks.flatMap(({ name: stack, desired }) => (desired?.ok ? [[stack, filesHashOf(desired.value)]] : [])),
  );
  const [unrendered] = declaredStacks.flatMap(({ name: stack, desired }) =>
    desired?.ok === false ? `stack ${stack}: ${desired.problem}` : [],
  );
  if (unrendered === undefined) return { name, target: { ...target, stacks } };
  // CI runners usually lack the secrets, the sops key or the docker client. A commit or a push identifies the files too.
  if (flags.for !== 'Deployed') throw badInput(unrendered);
  if (expected?.layer) return { name, target: { ...target, stacks, release: expected.layer } };
  const found = await localVersionOf({ document, file }, paths, context);
  if (!found.ok)
    throw badInput(
      `Cannot tell whether ${name} runs your files: ${found.problem}, and a stack cannot be rendered here (${unrendered})`,
    );
  const { caveat, ...version } = found.value;
  const awaited = version.commit ? `commit ${version.commit.slice(0, 8)}` : 'your last push';
  printStderr(
    context,
    printable(`${name}: waiting for ${awaited}, because a stack cannot be rendered here (${unrendered})`),
  );
  if (caveat) printStderr(context, printable(`${name}: ${caveat}`));
  return { name, target: { ...target, stacks, ...version } };
}

/** With `--stack`, any version of the spec counts in which that stack has the same files and routes. */
async function limitedToStack(named: NamedTarget, { stack }: Flags, paths: Paths): Promise<NamedTarget> {
  if (stack === undefined) return named;
  const { name, target } = named;
  const declared = specsNamed(await readSpecDirectory(paths.specs), name)[0]?.document.spec?.spec.stacks ?? [];
  const reported = (await readStatus(paths.status, name))?.status.stacks ?? [];
  const known = [...new Set([...declared, ...reported].map((one) => one.name))];
  if (!known.includes(stack))
    throw badInput(`cluster ${name} has no stack ${stack}. Its stacks: ${known.join(', ') || 'none'}`);
  const entry = declared.find((one) => one.name === stack);
  const routes = entry ? stackRoutesOf(entry) : [];
  const only = { stack, after: entry?.after ?? [], needsCluster: false };
  return {
    name,
    target: { ...target, only, ...(entry ? { successor: { earlierHash: null, routes } } : { specHash: null }) },
  };
}

async function fileTargets(flags: Flags, context: CliContext): Promise<readonly NamedTarget[]> {
  const files = await readSpecArgument(flags.file ?? '', context.cwd);
  const errors = formatValidationErrors(files.flatMap(validationErrorsIn));
  if (errors.length > 0) throw badInput(errors.join('\n'));
  const locatedSpecs = files.flatMap((file) => file.documents.map((document) => ({ file, document })));
  if (locatedSpecs.length === 0) throw badInput(`${flags.file} declares no cluster`);
  return Promise.all(locatedSpecs.map((located) => targetFor(located, flags, pathsOf(flags, context), context)));
}

/** If the specs directory has the cluster's spec, the target is exactly that version. */
export async function nameTarget(name: string, flags: Flags, paths: Paths, context: CliContext): Promise<NamedTarget> {
  const { specs, status } = paths;
  const files = await readSpecDirectory(specs);
  const [located] = specsNamed(files, name);
  if (flags.for === 'Deployed' && !located?.document.spec) {
    // After a syntax error, the file's documents have no names.
    const suspects = located ? [located.file] : files.filter(({ text }) => text.includes(name));
    const errors = formatValidationErrors(suspects.flatMap(validationErrorsIn));
    if (errors.length > 0)
      throw new CliError([`Your spec of ${name} has errors, so it cannot be deployed:`, ...errors].join('\n'));
  }
  if (located) return targetFor(located, flags, paths, context);
  if (flags.for !== 'Deleted' && (await readStatus(status, name)) === null) {
    throw badInput(`cluster ${name} not found: no spec in ${specs}, no status in ${status}`);
  }
  return { name, target: { for: flags.for, specHash: null } };
}
