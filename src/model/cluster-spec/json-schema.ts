import { z } from 'zod';
import { clusterSpecSchema } from './schema.ts';

/** The JSON Schema (draft 7) of a spec as written, before defaults. For editors and `skep schema`. */
export function clusterSpecJsonSchema(): Record<string, unknown> {
  const { $schema, ...rest } = z.toJSONSchema(clusterSpecSchema, { target: 'draft-7', io: 'input' });
  return {
    $schema,
    title: 'skep ClusterSpec v1alpha1',
    description: 'A Docker Swarm cluster managed by skep',
    ...rest,
  };
}
