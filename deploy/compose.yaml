# A three-broker cluster with TLS on one machine. Each broker mounts only its own certificate volume, so no broker can
# read the CA's private key.
name: bellwether

x-image: &image
  image: bellwether
  build: { context: .., dockerfile: deploy/Dockerfile }

x-broker: &broker
  <<: *image
  depends_on:
    certs: { condition: service_completed_successfully }
  restart: on-failure
  stop_grace_period: 30s
  healthcheck:
    test: [CMD, curl, -fsS, 'http://127.0.0.1:9701/readyz']
    interval: 10s
    start_period: 60s
  environment:
    BELLWETHER_LISTEN: 0.0.0.0:7001
    BELLWETHER_PEER_LISTEN: 0.0.0.0:7101
    BELLWETHER_PEERS: n1=n1:7101,n2=n2:7101,n3=n3:7101
    BELLWETHER_HTTP_LISTEN: 127.0.0.1:9701
    BELLWETHER_DATA: /data
    BELLWETHER_TLS_DIR: /certs
    BELLWETHER_REQUIRE_TLS: 'true'
    BELLWETHER_ADMINS: admin

services:
  # Creates the CA on the first run, and renews the broker certificates on every run.
  certs:
    <<: *image
    user: root
    entrypoint: [sh, -ec]
    command:
      - |
        test -e /certs/ca.key || bellwether certs init /certs
        for id in n1 n2 n3; do
          bellwether certs broker /certs $$id --names $$id,localhost,127.0.0.1
        done
        chown -R bellwether /certs
    volumes:
      - ca:/certs
      - n1-certs:/certs/brokers/n1
      - n2-certs:/certs/brokers/n2
      - n3-certs:/certs/brokers/n3

  n1:
    <<: *broker
    command: serve --id n1 --advertise n1:7001 --outside-listen 0.0.0.0:7901 --outside-advertise 127.0.0.1:7901
    ports: ['127.0.0.1:7901:7901']
    volumes: ['n1-data:/data', 'n1-certs:/certs:ro']
  n2:
    <<: *broker
    command: serve --id n2 --advertise n2:7001 --outside-listen 0.0.0.0:7902 --outside-advertise 127.0.0.1:7902
    ports: ['127.0.0.1:7902:7902']
    volumes: ['n2-data:/data', 'n2-certs:/certs:ro']
  n3:
    <<: *broker
    command: serve --id n3 --advertise n3:7001 --outside-listen 0.0.0.0:7903 --outside-advertise 127.0.0.1:7903
    ports: ['127.0.0.1:7903:7903']
    volumes: ['n3-data:/data', 'n3-certs:/certs:ro']

  # Runs CLI commands as the user "admin", for example: docker compose run --rm admin health
  admin:
    <<: *image
    profiles: [admin]
    environment:
      BELLWETHER_BOOTSTRAP: n1:7001,n2:7001,n3:7001
      BELLWETHER_TLS_CA: /certs/users/admin/ca.crt
      BELLWETHER_TLS_CERT: /certs/users/admin/user.crt
      BELLWETHER_TLS_KEY: /certs/users/admin/user.key
    volumes: ['ca:/certs:ro']

volumes:
  ca:
  n1-certs:
  n2-certs:
  n3-certs:
  n1-data:
  n2-data:
  n3-data:
