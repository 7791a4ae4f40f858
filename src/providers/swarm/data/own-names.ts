/** What the names of skep's own databases end with. People's may look alike, such as `orders_before_2020`, and must be backed up. */

/** While a backup is being filled into them. */
export const STAGED = '_skep_new';

/** Put aside by a restore, with its day and time. For regular expressions, and for the patterns of PostgreSQL's programs. */
export const PUT_ASIDE = `_before_${'[0-9]'.repeat(8)}_${'[0-9]'.repeat(6)}`;
