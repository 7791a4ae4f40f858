# Deletes the contents of the trash directory (trash.sh) that is mounted at /trash. The container has no other mount.
#
# SKEP_INODE  of that directory. A service could have replaced it with a link, which Docker follows
. "${0%/*}/common.sh"

[ "$(stat -c %i /trash)" = "$SKEP_INODE" ] || fail 'the directory was replaced before it could be deleted'
! cut -d ' ' -f 5 /proc/self/mountinfo | grep -q '^/trash/' || fail 'another file system is mounted inside the directory'
find /trash -mindepth 1 -maxdepth 1 -exec rm -rf {} +
