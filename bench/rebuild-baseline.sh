#!/usr/bin/env bash
# rebuild-baseline: rebuilds the shop on one new server by hand, with docker, restic and psql. bench/rebuild.mjs runs it.
#
# Usage: RESTIC_REPOSITORY=… RESTIC_PASSWORD=… bench/rebuild-baseline.sh SSH_CONFIG ADDRESS COMPOSE_FILE RESTIC_IMAGE POSTGRES_IMAGE
set -euo pipefail
config=$1 address=$2 compose=$3 restic_image=$4 postgres_image=$5

# shellcheck disable=SC2087 # The arguments are expanded here, on purpose.
ssh -F "$config" -o StrictHostKeyChecking=accept-new -o LogLevel=error "$address" sh -e <<SCRIPT
export RESTIC_REPOSITORY='$RESTIC_REPOSITORY' RESTIC_PASSWORD='$RESTIC_PASSWORD'
restic() {
  docker run --rm --network host -e RESTIC_REPOSITORY -e RESTIC_PASSWORD -v shop_files:/data/shop_files $restic_image restic --no-cache "\$@"
}
docker swarm init --advertise-addr $address
restic restore latest --host shop_files --target / --include /data/shop_files
docker run -d --name load -e POSTGRES_PASSWORD=shop -v shop_db:/var/lib/postgresql/data $postgres_image
until docker exec load pg_isready -q -h 127.0.0.1; do sleep 0.2; done
restic dump latest --host shop_db /shop_db.sql | docker exec -i load psql -q -U postgres
docker exec load vacuumdb -U postgres --all --analyze-only
docker stop load
docker rm load
docker stack deploy --detach=true -c - shop <<'COMPOSE'
$(cat "$compose")
COMPOSE
SCRIPT
