/** A validation error and its position in a file. Lines and columns are 1-based. */
export interface SpecValidationError {
  readonly path: string;
  readonly line: number;
  readonly column: number;
  /** Format: problem (allowed values; did you mean …). */
  readonly message: string;
}

export function formatValidationError({ path, line, column, message }: SpecValidationError): string {
  return `${path}:${line}:${column}: ${message}`;
}
