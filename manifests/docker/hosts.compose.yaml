# Runs the skep controller in a container on a separate host, for swarms on your own servers. See docs/guides/server.md.
# SKEP_OWNER is required. None of the settings is a secret.
name: skep
services:
  controller:
    image: skep
    environment:
      SKEP_OWNER: ${SKEP_OWNER:?set it to a name for the owner of these clusters}
      SKEP_NAME: ${SKEP_NAME:-}
      SKEP_URL: ${SKEP_URL:-}
    # The web UI is reachable from this host only.
    ports: ["127.0.0.1:7537:7537"]
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    volumes:
      # skep adopt writes to this directory, so it must be owned by skep's user, 10001.
      - ./clusters:/etc/skep/clusters
      # Also holds the SSH key, in .ssh.
      - state:/var/lib/skep
    # On shutdown, skep stops the running steps and releases the lease within seconds.
    stop_grace_period: 30s
    restart: unless-stopped
volumes:
  state: {}
