#!/usr/bin/env bash
# Creates a swarm on the lab's guests, with the first as its only manager. Run it as `vm-lab.sh swarm`. Existing parts are left alone.
#
#   web    2 replicas; port 8080 through the routing mesh. /cgi-bin/api and /cgi-bin/vault call those services at their virtual IPs,
#          and /large is 200 kB. On SIGTERM, it finishes its open requests, as a production server does
#   api    2 replicas, on the overlay network `backend`
#   vault  one task on each node, on the encrypted overlay network `secret`
#   edge   one task on each node; port 8081 in host mode
set -euo pipefail

image=skep-test/service:lab
manager=$1
archive=$("$(dirname "${BASH_SOURCE[0]}")/service-image" --tar)

# A long heartbeat period keeps slow guests from being marked down.
ssh "$manager" "docker node ls >/dev/null 2>&1 || docker swarm init --advertise-addr eth0 --dispatcher-heartbeat 20s >/dev/null" </dev/null
join=$(ssh "$manager" docker swarm join-token worker </dev/null | grep -o 'docker swarm join .*')
jobs=()
for guest in "$@"; do
  # shellcheck disable=SC2029 # expanded here on purpose
  ssh "$guest" "docker image inspect $image >/dev/null 2>&1 || docker import --change 'ENTRYPOINT [\"/entry\"]' --change 'CMD [\"serve\"]' - $image >/dev/null
    [ \"\$(docker info -f '{{.Swarm.LocalNodeState}}')\" = active ] || $join" <"$archive" &
  jobs+=($!)
done
for job in "${jobs[@]}"; do wait "$job"; done

ssh "$manager" sh -es "$image" <<'SCRIPT'
image=$1
network() { docker network inspect "$1" >/dev/null 2>&1 || docker network create --driver overlay "$@" >/dev/null; }
service() { docker service inspect "$1" >/dev/null 2>&1 || docker service create --detach --no-resolve-image --name "$@" >/dev/null; }
network backend
network secret --opt encrypted
service api --replicas 2 --network backend "$image"
service vault --mode global --network secret "$image"
service edge --mode global --publish mode=host,published=8081,target=8080 "$image"
service web --replicas 2 --network backend --network secret --publish 8080:8080 --entrypoint sh "$image" -c '
  mkdir -p /www/cgi-bin
  for name in api vault; do
    printf "#!/bin/sh\nif body=\$(busybox timeout 8 wget -qO- http://$name:8080/); then echo; echo \$body; else echo Status: 502; echo; fi\n" >/www/cgi-bin/$name
  done
  busybox chmod +x /www/cgi-bin/*
  head -c 200000 /dev/zero >/www/large
  serve &
  trap "kill $!; while busybox pidof httpd >/dev/null; do sleep 1; done; exit 0" TERM
  wait'
for attempt in $(seq 100); do
  docker service ls --format '{{.Replicas}}' | grep -qvE '^([1-9])/\1$' || exit 0
  sleep 3
done
echo "vm-lab: the services did not start after $attempt checks" >&2
exit 1
SCRIPT
