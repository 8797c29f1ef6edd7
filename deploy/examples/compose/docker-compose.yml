# docker-compose.yml: an application's tests with a development network. README.md explains it.
services:
  enfilade:
    image: ${ENFILADE_IMAGE:-enfilade:local}
    command: [dev, enfilade, secret, import, shop/, /test-secrets.yaml, --replace]
    user: "1000"
    ulimits: {memlock: 8388608}
    environment: {ENFILADE_CONFIG: /srv/enfilade/dev/network/client.yaml}
    volumes: ["enfilade:/srv/enfilade/dev", "./test-secrets.yaml:/test-secrets.yaml:ro"]
    healthcheck: {interval: 2s}

  tests:
    image: ${ENFILADE_IMAGE:-enfilade:local}   # your application's image, with `enfilade` or libenfilade
    entrypoint: [enfilade, run, --env, DB_PASSWORD=shop/db, --]
    command: [sh, -c, 'test "$$DB_PASSWORD" = "open sesame" && echo passed']
    user: "1000"
    ulimits: {memlock: 8388608}
    network_mode: service:enfilade
    environment: {ENFILADE_CONFIG: /srv/enfilade/dev/network/client.yaml}
    volumes: ["enfilade:/srv/enfilade/dev"]
    depends_on: {enfilade: {condition: service_healthy}}

volumes:
  enfilade: {}
