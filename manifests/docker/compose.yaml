# Runs the skep controller on a dedicated EC2 instance whose role has the policy skep-controller-<region>. See docs/guides/aws-manual.md.
# AWS_REGION and SKEP_OWNER are required. None of the settings is a secret.
name: skep
services:
  controller:
    image: skep
    environment:
      AWS_REGION: ${AWS_REGION:?set it to the AWS region of the clusters}
      SKEP_OWNER: ${SKEP_OWNER:?set it to a name for the owner of these clusters}
      SKEP_STATE: dynamodb://skep
      SKEP_WEB: 127.0.0.1:7537
      SKEP_NAME: ${SKEP_NAME:-}
      SKEP_URL: ${SKEP_URL:-}
    # The role's credentials have a hop limit of 1, and a bridge network adds a second hop. The web UI listens on loopback only.
    network_mode: host
    # Lets skep distinguish a local user of the web UI from a proxy.
    pid: host
    user: "10001:10001"
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    volumes:
      - ./clusters:/etc/skep/clusters:ro
      - state:/var/lib/skep
    # On shutdown, skep stops the running steps and releases the lease within seconds.
    stop_grace_period: 30s
    restart: unless-stopped
volumes:
  state: {}
