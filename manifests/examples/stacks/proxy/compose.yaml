# Traefik discovers services by their labels, through a manager's Docker API.
services:
  traefik:
    image: traefik:v3.6
    command:
      - --providers.swarm.endpoint=unix:///var/run/docker.sock
      - --providers.swarm.exposedByDefault=false
      - --providers.swarm.network=public
      - --entryPoints.web.address=:80
    ports: ["80:80"]
    networks: [public]
    volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro"]
    deploy:
      placement: {constraints: [node.role==manager]}
      update_config: {order: start-first, failure_action: rollback}

networks:
  public: {name: public}
