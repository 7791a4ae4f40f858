/** Debian keeps it free, so no process of the node has it (Debian Policy 9.2.2). */
const STRANGER = 65533;

/**
 * Writes the script `/tmp/NAME`, whose `program` runs among the files of the task: `$among …` is a program of its image. It has none
 * of the store's secrets, and runs as a user without rights: whoever has broken into the task may have changed it.
 *
 * The container is among the processes of the node, not of the task: PostgreSQL takes the end of a stray process there for a crash, and all
 * who work with it would be thrown out when this container is removed.
 */
export const amongTask = (name: string, program: string): string => `
cat >/tmp/${name} <<'END'
for secret in $SKEP_SECRETS; do unset "$secret"; done
among="$(command -v nsenter) -r. -w. -S ${STRANGER} -G ${STRANGER} --"
cat=$(command -v cat) readlink=$(command -v readlink)
# A value, or the content of the file that the task has for it. One that only root may read must be no link: that would lead out of the task.
of() {
  [ -n "$2" ] || { printf %s "$1"; return; }
  $among cat "$2" 2>/dev/null || { [ "$("$readlink" /proc/self/fd/0)" = "$2" ] && "$cat"; } <".$2"
}
export PATH="$SKEP_PATH" HOME=/nonexistent
${program}
END
`;

/** The task's own superuser of PostgreSQL. */
export const PG_USER = `export PGUSER="$(of "\${SKEP_USER:-postgres}" "$SKEP_USER_FILE")" PGPASSWORD="$(of "$SKEP_PASSWORD" "$SKEP_PASSWORD_FILE")"`;
