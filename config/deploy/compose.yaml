# Three nodes, Prometheus, Alertmanager and Grafana on one machine. See docs/operator/deploy.md.
name: onsale

x-confined: &confined
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *confined
  image: onsale:0.5.0
  pull_policy: never
  stop_grace_period: 30s
  ulimits:
    nofile: 65536
    core: 0

services:
  onsale-1:
    <<: *node
    hostname: onsale-1
    environment:
      ONSALE_URL: https://onsale-1:7200
      ONSALE_CA_CERT: /etc/onsale/nodes.pem
    ports: ["127.0.0.1:7101:7100", "127.0.0.1:7201:7200"]
    volumes:
      - ${ONSALE_CLUSTER:?pass the compose.env that prepare wrote with --env-file}/node-1:/etc/onsale:ro
      - data-1:/var/lib/onsale

  onsale-2:
    <<: *node
    hostname: onsale-2
    environment:
      ONSALE_URL: https://onsale-2:7200
      ONSALE_CA_CERT: /etc/onsale/nodes.pem
    ports: ["127.0.0.1:7102:7100", "127.0.0.1:7202:7200"]
    volumes:
      - ${ONSALE_CLUSTER}/node-2:/etc/onsale:ro
      - data-2:/var/lib/onsale

  # prepare copies this service for each further node.
  onsale-3:
    <<: *node
    hostname: onsale-3
    environment:
      ONSALE_URL: https://onsale-3:7200
      ONSALE_CA_CERT: /etc/onsale/nodes.pem
    ports: ["127.0.0.1:7103:7100", "127.0.0.1:7203:7200"]
    volumes:
      - ${ONSALE_CLUSTER}/node-3:/etc/onsale:ro
      - data-3:/var/lib/onsale

  prometheus:
    <<: *confined
    image: prom/prometheus:v3.5.0
    command:
      - --config.file=/etc/prometheus/onsale/prometheus.yaml
      - --storage.tsdb.path=/prometheus
      - --web.user-assets=/etc/prometheus/runbooks
      - --web.external-url=http://localhost:9090
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ${ONSALE_CLUSTER}/prometheus:/etc/prometheus/onsale:ro
      - ../../grafana/alerts:/etc/prometheus/alerts:ro
      - ../../grafana/runbooks:/etc/prometheus/runbooks:ro
      - prometheus:/prometheus

  alertmanager:
    <<: *confined
    image: prom/alertmanager:v0.28.1
    command:
      - --config.file=/etc/alertmanager/alertmanager.yaml
      - --storage.path=/alertmanager
      - --cluster.listen-address=
      - --web.external-url=http://localhost:9093
    ports: ["127.0.0.1:9093:9093"]
    volumes:
      - ../../grafana/alertmanager.yaml:/etc/alertmanager/alertmanager.yaml:ro
      - alertmanager:/alertmanager

  grafana:
    <<: *confined
    image: grafana/grafana:12.1.1
    environment:
      GF_SECURITY_ADMIN_PASSWORD__FILE: /run/secrets/grafana-password
    secrets: [grafana-password]
    ports: ["127.0.0.1:3000:3000"]
    tmpfs: [/tmp]
    volumes:
      - ./grafana-datasource.yaml:/etc/grafana/provisioning/datasources/prometheus.yaml:ro
      - ../../grafana/provisioning/dashboards:/etc/grafana/provisioning/dashboards:ro
      - ../../grafana/dashboards:/etc/grafana/dashboards/onsale:ro
      - grafana:/var/lib/grafana

secrets:
  grafana-password:
    file: ${ONSALE_CLUSTER}/grafana-password

volumes:
  data-1:
  data-2:
  data-3:
  prometheus:
  alertmanager:
  grafana:
