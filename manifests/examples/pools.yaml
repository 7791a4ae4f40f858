# yaml-language-server: $schema=../schema/clusterspec.v1alpha1.json
# 3 managers and 2 worker pools, with node labels for placement constraints, such as
# `docker service create --constraint node.labels.tier==web …`. Local port 8080 is forwarded to port 80 of the swarm.
apiVersion: skep/v1alpha1
kind: ClusterSpec
metadata:
  name: shop
  labels: {env: staging}
spec:
  provider: local
  swarm:
    addressPools: [10.210.0.0/16]
    subnetSize: 24
    taskHistoryLimit: 3 # can be changed on a running swarm, as can dispatcherHeartbeat and certExpiry
  engine:
    config: {log-opts: {max-size: 10m}} # the daemon.json of every node
  managers:
    count: 3
    availability: Drain # tasks run only on workers
  workers:
    - name: web
      count: 1
      nodeLabels: {tier: web}
    - name: data
      count: 1
      zones: [a]
      nodeLabels: {tier: data}
      localData: Protect # a node with a service's volume is not removed without your confirmation
      rollout:
        maxSurge: 0 # never exceed the declared count, because the disks are expensive …
        maxUnavailable: 1 # … so remove one node at a time, before creating its replacement
        drainTimeout: 30m
        onDrainTimeout: Pause
      health:
        unhealthyAfter: 30m # wait longer, because the data is lost with the machine
  health:
    unhealthyAfter: 5m # replace a node whose machine is running but that has been Down this long
    maxUnhealthy: 20% # … unless more of the pool than this is unhealthy, which suggests another cause
  rollout:
    maxSurge: 25% # up to 25% extra nodes during a rolling update, rounded up
    settle: 1m # all nodes must be healthy this long before the next is replaced
    drainTimeout: 5m
    onDrainTimeout: Force
  maintenance: # healthy nodes are removed only on Tuesday and Thursday nights; unhealthy nodes are healed at once
    timeZone: Europe/Paris
    windows: [{start: "0 2 * * 2,4", duration: 3h}]
  local:
    zones: [a, b, c]
    publish: ["127.0.0.1:8080:80"]
