import type { z } from 'zod';
import { ServiceError } from './service.ts';

/** Validates the input of a JSON-protocol action. Fields that are not in the schema are rejected by name. */
export function readInput<Read>(schema: z.ZodType<Read>, given: unknown): Read {
  const read = schema.safeParse(given);
  if (read.success) return read.data;
  throw new ServiceError('ValidationException', formatIssues(read.error.issues).join('; '));
}

function formatIssues(issues: readonly z.core.$ZodIssue[], within: readonly PropertyKey[] = []): readonly string[] {
  return issues.flatMap((issue) => {
    const path = [...within, ...issue.path];
    if (issue.code === 'invalid_union') {
      // Report the errors of the union member that recognizes the input's keys.
      const isMeant = (one: readonly z.core.$ZodIssue[]): boolean =>
        !one.some(({ code, path: [inner] }) => code === 'unrecognized_keys' && inner === undefined);
      return formatIssues(issue.errors.find(isMeant) ?? [], path);
    }
    const message =
      issue.code === 'unrecognized_keys' ? `${issue.keys.join(', ')} is not supported here` : issue.message;
    return path.length > 0 ? `${path.join('.')}: ${message}` : message;
  });
}
