name: shop

x-app: &app
  build: .
  environment:
    DB_HOST: db
    DB_PASSWORD: ${KEY}

services:
  db:
    image: postgres:17
    environment:
      POSTGRES_PASSWORD: ${KEY}
    volumes: ["db:/var/lib/postgresql/data"]
    restart: unless-stopped
  migrate:
    <<: *app
    command: sh -c 'until php migrate.php; do sleep 1; done'
    depends_on: [db]
  php:
    <<: *app
    # It does not notice a fatal error in a page.
    healthcheck:
      test: nc 127.0.0.1 9000 -e true
      interval: 5s
    deploy:
      update_config: { order: start-first }
    depends_on:
      migrate: { condition: service_completed_successfully }
    restart: unless-stopped
  worker:
    <<: *app
    command: php worker.php
    depends_on:
      migrate: { condition: service_completed_successfully }
    restart: unless-stopped
  nginx:
    image: nginx:1
    volumes: ["./nginx.conf:/etc/nginx/conf.d/default.conf:ro"]
    depends_on: [php]
    restart: unless-stopped

volumes:
  db:
