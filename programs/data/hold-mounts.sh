# Keeps its volumes mounted on the node until the controller disconnects.
. "${0%/*}/common.sh"

await_release
