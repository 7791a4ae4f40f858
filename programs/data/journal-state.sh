# Prints the state of each of the journals $SKEP_JOURNALS, one per line, and the sources that its swap changes.
. "${0%/*}/common.sh"
. "${0%/*}/areas.sh"

print_source() { [ -z "$(area_directories)" ] || printf '{"journal":%s,"source":%s}\n' "$(json_string "$of")" "$(json_string "$source")"; }

print_journal() { print_state "$1" && for_each_area "$1" print_source; }

for_each "$SKEP_JOURNALS" print_journal
