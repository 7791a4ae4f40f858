/** A validation error and its position in a file. Lines and columns are 1-based. */
export interface Complaint {
  readonly path: string;
  readonly line: number;
  readonly column: number;
  /** Format: problem (allowed values; did you mean …). */
  readonly message: string;
}

export function describeComplaint({ path, line, column, message }: Complaint): string {
  return `${path}:${line}:${column}: ${message}`;
}
