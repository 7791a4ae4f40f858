# Prints this copy's report and status files, each in base64, and with gzip if the server has it. Changes nothing, and runs as the login user.
#
# FILES         the names of the status files, separated by spaces
# KNOWN_FILE    one of them whose content the caller has, or empty. It is not printed if it is unchanged
# KNOWN_DIGEST  the SHA-256 of that content
. "${0%/*}/common.sh"

echo "now=$(date +%s)"
[ -e $PREFIX/complete ] || exit 0
echo installed=yes
# Only root can ask systemd on a server without D-Bus. A running copy listens on its socket (flag 00010000).
if grep -q " 00010000 .* $DATA/copy.sock\$" /proc/net/unix; then
  echo active=yes
  # A copy that cannot write its report still answers on its socket. It drops the request if the input ends at once.
  if [ -z "$(find $DATA/status/_copy.json -newermt '15 seconds ago' 2>/dev/null)" ]; then
    echo "response=$({ echo '{"kind":"report"}' && sleep 2; } | timeout 8 $DATA/copy-relay 2>/dev/null | base64 | tr -d '\n')"
  fi
fi
for file in $FILES; do
  [ -r "$DATA/status/$file" ] || continue
  if [ "$file" = "$KNOWN_FILE" ] && [ "$(sha256sum <"$DATA/status/$file")" = "$KNOWN_DIGEST  -" ]; then
    echo unchanged=yes
  elif command -v gzip >/dev/null; then
    echo "$file.gz=$(gzip -c <"$DATA/status/$file" | base64 | tr -d '\n')"
  else
    echo "$file=$(base64 <"$DATA/status/$file" | tr -d '\n')"
  fi
done
