import { z } from 'zod';

/**
 * The type of a stored value, derived from its schema. Parsing drops every field that the schema lacks, so a stored type
 * is never written by hand.
 */
export type Stored<Schema extends z.ZodType> = DeepReadonly<z.output<Schema>>;

type DeepReadonly<T> = T extends string | number | boolean | null | undefined
  ? T
  : unknown extends T
    ? T
    : { readonly [Key in keyof T]: DeepReadonly<T[Key]> };

export const optional = z.exactOptional;
/** True, or omitted. */
export const flag = optional(z.literal(true));
export const branded = <Name extends string>() => z.string().transform((text) => text as Name);
