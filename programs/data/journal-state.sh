# Prints the state of the journal $SKEP_JOURNAL, and the sources that its swap changes.
. "${0%/*}/common.sh"
. "${0%/*}/areas.sh"

print_source() { [ -z "$(area_directories)" ] || printf '{"source":%s}\n' "$(json_string "$source")"; }

open_journal "$SKEP_JOURNAL"
printf '{"state":"%s"}\n' "$state"
for_each_area "$SKEP_JOURNAL" print_source
