import type { StackDeclaration } from '../model/cluster-spec/stacks-schema.ts';
import type { StackFile } from './stack-file.ts';

/** A port that a route leads to is no longer published, so a file with `80:8080` needs no edit, and no client bypasses TLS. */
export function withoutRoutedPorts(file: StackFile, { routes = [] }: Pick<StackDeclaration, 'routes'>): StackFile {
  const services = Object.entries(file.services).map(([key, service]) => {
    const { ports: declared = [], ...rest } = service;
    const ports = declared.filter(
      ({ target, protocol = 'tcp' }) =>
        protocol !== 'tcp' || !routes.some((route) => route.service === key && route.port === target),
    );
    if (ports.length === declared.length) return [key, service] as const;
    return [key, ports.length > 0 ? { ...rest, ports } : rest] as const;
  });
  return { ...file, services: Object.fromEntries(services) };
}
