services:
  web:
    image: traefik/whoami:${VERSION:?}
    networks: [public, default]
    deploy:
      replicas: 2
      update_config: {order: start-first, failure_action: rollback}
      labels:
        traefik.enable: "true"
        traefik.http.routers.shop.rule: Host(`${HOST:?}`)
        traefik.http.services.shop.loadbalancer.server.port: "80"

  db:
    image: postgres:17
    environment:
      POSTGRES_PASSWORD_FILE: /run/secrets/password
    secrets: [password]
    configs: [{source: tables, target: /docker-entrypoint-initdb.d/tables.sql}]
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck: {test: pg_isready -U postgres, interval: 5s}
    deploy:
      placement: {constraints: [node.labels.skep.pool==managers]} # keeps the data on one node

networks:
  public: {external: true}
volumes:
  data:
configs:
  tables: {file: ./tables.sql}
secrets:
  password: {file: ./password.txt} # encrypt a real password: sops encrypt --in-place password.txt
