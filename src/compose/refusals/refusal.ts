/** Something in a stack's files that Docker would reject. */
export interface StackFileError {
  /** The path in the Compose file, e.g. `['services', 'web', 'image']`. */
  readonly path: readonly string[];
  /** A substring of the value that identifies one entry of a list. */
  readonly word?: string;
  /** Set if the value itself is invalid, so the column is reported. */
  readonly hasColumn?: true;
  /** The user-facing message. */
  readonly message: string;
}
