import { dependenciesOf } from '../service-needs.ts';
import type { StackFile } from '../stack-file.ts';
import type { StackFileError } from './refusal.ts';

/** Errors in `depends_on` that would keep a stack with `order: DependsOn` from ever deploying a service. Pure. */
export function* dependencyErrors({ services }: StackFile): Generator<StackFileError> {
  const visited = new Set<string>();
  function* visit(key: string, trail: readonly string[]): Generator<StackFileError> {
    if (visited.has(key)) return;
    visited.add(key);
    const chain = [...trail, key];
    for (const word of dependenciesOf(services[key] ?? {})) {
      const location = { path: ['services', key, 'depends_on'], word };
      const cycle = [...chain.slice(chain.indexOf(word)), word];
      if (!Object.hasOwn(services, word))
        yield {
          ...location,
          message: `service ${key} depends on ${word}, which is not a service of this stack: correct the name, or remove it`,
        };
      else if (chain.includes(word))
        yield {
          ...location,
          message: `depends_on has a cycle: ${cycle.join(' → ')}, so remove one of these dependencies`,
        };
      else yield* visit(word, chain);
    }
  }
  for (const key of Object.keys(services)) yield* visit(key, []);
}
