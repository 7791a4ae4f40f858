/** A value or an expected error. Expected errors are returned, not thrown. */
export type Result<T, E> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly problem: E };

export const ok = <T>(value: T): Result<T, never> => ({ ok: true, value });
export const fail = <E>(problem: E): Result<never, E> => ({ ok: false, problem });

/** Exhaustiveness check. Throws if an incorrect cast makes the branch reachable. */
export function never(value: never): never {
  throw new Error(`unhandled case: ${JSON.stringify(value)}`);
}
