/** Starts each script that is still generated. Delete this file and `Job.generated` with the last of them. */
export const GENERATED_PRELUDE = `
. /skep/common.sh
. /skep/repository.sh
contact() { open_repository "$@"; }
store() { restic_write "$@"; }
`;
