/** Deletions started within this time count towards `--max-deletions` (safety.md 9). */
export const DELETIONS_WITHIN_MS = 3_600_000;
