import { dirname, sep } from 'node:path';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { orderOf } from '../../model/cluster-spec/stacks-schema.ts';
import type { CliContext } from '../context.ts';

interface InlinedSpec {
  readonly spec: ClusterSpec;
  /** One message for each stack whose files cannot be read. */
  readonly skipped: readonly string[];
}

/** Replaces the paths of compose files in the spec with their content, because a simulation reads no files. */
export async function withComposeFiles(spec: ClusterSpec, specPath: string, context: CliContext): Promise<InlinedSpec> {
  const { stacks = [] } = spec.spec;
  if (stacks.length === 0) return { spec, skipped: [] };
  const [{ createRenderer }, { runProgram }, { createSopsDecryptor }, { withoutClient }] = await Promise.all([
    import('../../compose/render.ts'),
    import('../../base/run-program.ts'),
    import('../../compose/sops.ts'),
    import('../../compose/without-client.ts'),
  ]);
  const { cwd, env, signal } = context;
  const root = specPath.startsWith(cwd + sep) ? cwd : dirname(specPath);
  const renderer = createRenderer(root, withoutClient(runProgram), createSopsDecryptor(runProgram, env));
  const results = await Promise.all(
    stacks.map(async (stack) => {
      const rendered = await renderer.render(stack.name, stack, specPath, signal);
      if (!rendered.ok) return { why: `stack ${stack.name} is skipped: ${rendered.problem}` };
      const { services } = rendered.value.file;
      return { stack: { ...stack, compose: [JSON.stringify({ services })], env: null, order: orderOf(stack) } };
    }),
  );
  const inlined = results.flatMap(({ stack }) => stack ?? []);
  const names = new Set(inlined.map(({ name }) => name));
  const pruned = inlined.map((stack) => ({ ...stack, after: stack.after.filter((name) => names.has(name)) }));
  return {
    spec: { ...spec, spec: { ...spec.spec, stacks: pruned } },
    skipped: results.flatMap(({ why }) => why ?? []),
  };
}
