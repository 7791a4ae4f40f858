# Gives the new directory that is mounted at /directory the owner $SKEP_OWNER and the mode $SKEP_MODE, if they are set.

[ -z "$SKEP_OWNER" ] || { chown "$SKEP_OWNER" /directory && chmod "0$SKEP_MODE" /directory; }
