# Prints the version and the state of the swarm config that stores the lease, or nothing if there is none. Needs a manager
# with a quorum.
#
# NAME  the config's name
. "${0%/*}/common.sh"

names=$(timeout 30 docker config ls --format '{{.Name}}')
echo "$names" | grep -qx "$NAME" || exit 0
version=$(timeout 30 docker config inspect --format '{{.Version.Index}}' "$NAME")
echo "version=$version"
state=$(timeout 30 docker config inspect --format '{{index .Spec.Labels "skep.lease"}}' "$NAME")
echo "state=$state"
