# A three-broker cluster on one machine with Prometheus, Alertmanager and Grafana, for development and failover tests.
#
#   docker compose -f docker/cluster.yaml up --build --wait
#   docker compose -f docker/cluster.yaml kill broker-2            # its partitions fail over
#   docker compose -f docker/cluster.yaml up --wait                # it restarts and catches up
#   docker compose -f docker/cluster.yaml exec broker-1 streambus cluster status
#   for i in 1 2 3; do docker compose -f docker/cluster.yaml up --build --wait broker-$i || break; done    # rolling upgrade
#   docker compose -f docker/cluster.yaml down                     # --volumes also deletes the data
#
#   Kafka clients    localhost:9092, localhost:9192, localhost:9292 (from other containers: broker-1:29092 …)
#   console, health  http://localhost:8080, :8180, :8280
#   Grafana          http://localhost:3000  (admin / admin: docker/.env)
#   Prometheus       http://localhost:9090
#   Alertmanager     http://localhost:9095
#
# For three machines, put each broker service in its own file and use host names that the machines can resolve.

x-broker: &broker
  build:
    context: ..
    dockerfile: docker/Dockerfile
  image: streambus:latest
  # The image is not published; never pull this name from a registry.
  pull_policy: build
  restart: unless-stopped
  user: '1000:1000'
  read_only: true
  tmpfs:
    - /tmp
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  ulimits:
    nofile: { soft: 65536, hard: 65536 }
  mem_limit: 1g
  # Must exceed shutdown.grace.ms plus the final fsyncs.
  stop_grace_period: 1m
  # Healthy once its replicas are in sync, so that `up --wait` can perform a rolling restart.
  healthcheck:
    test: [CMD, node, /opt/streambus/dist/cli/src/container.js, synced]
    interval: 10s
    timeout: 10s
    retries: 3
    start_period: 10m

x-settings: &settings
  STREAMBUS_LISTENERS: PLAINTEXT://:9092,INTERNAL://:29092
  STREAMBUS_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT
  # The same list on every broker. On the first start, exactly one of them creates the cluster.
  STREAMBUS_CLUSTER_JOIN: broker-1:9093,broker-2:9093,broker-3:9093
  # For the CLI in `docker compose exec`, where localhost is only one of the brokers.
  STREAMBUS_BOOTSTRAP: broker-1:29092,broker-2:29092,broker-3:29092

services:
  broker-1:
    <<: *broker
    ports:
      - '${STREAMBUS_BIND:-127.0.0.1}:9092:9092'
      - '${STREAMBUS_BIND:-127.0.0.1}:8080:8080'
    environment:
      <<: *settings
      STREAMBUS_NODE_ID: '1'
      STREAMBUS_ADVERTISED_LISTENERS: PLAINTEXT://localhost:9092,INTERNAL://broker-1:29092
      STREAMBUS_CLUSTER_ADVERTISED_LISTENER: broker-1:9093
    volumes:
      - data-1:/data

  broker-2:
    <<: *broker
    ports:
      - '${STREAMBUS_BIND:-127.0.0.1}:9192:9092'
      - '${STREAMBUS_BIND:-127.0.0.1}:8180:8080'
    environment:
      <<: *settings
      STREAMBUS_NODE_ID: '2'
      STREAMBUS_ADVERTISED_LISTENERS: PLAINTEXT://localhost:9192,INTERNAL://broker-2:29092
      STREAMBUS_CLUSTER_ADVERTISED_LISTENER: broker-2:9093
    volumes:
      - data-2:/data

  broker-3:
    <<: *broker
    ports:
      - '${STREAMBUS_BIND:-127.0.0.1}:9292:9092'
      - '${STREAMBUS_BIND:-127.0.0.1}:8280:8080'
    environment:
      <<: *settings
      STREAMBUS_NODE_ID: '3'
      STREAMBUS_ADVERTISED_LISTENERS: PLAINTEXT://localhost:9292,INTERNAL://broker-3:29092
      STREAMBUS_CLUSTER_ADVERTISED_LISTENER: broker-3:9093
    volumes:
      - data-3:/data

  prometheus:
    image: prom/prometheus:v3.13.5
    restart: unless-stopped
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=30d
    ports:
      - '${STREAMBUS_BIND:-127.0.0.1}:9090:9090'
    volumes:
      - ./prometheus/cluster.yml:/etc/prometheus/prometheus.yml:ro
      - ../alerts/streambus-alerts.yml:/etc/prometheus/rules/streambus-alerts.yml:ro
      - ../alerts/streambus-recording.yml:/etc/prometheus/rules/streambus-recording.yml:ro
      - cluster-prometheus:/prometheus

  alertmanager:
    image: prom/alertmanager:v0.34.2
    restart: unless-stopped
    command:
      - --config.file=/etc/alertmanager/alertmanager.yml
      - --storage.path=/alertmanager
      - --cluster.listen-address=
    ports:
      # Not 9093, to avoid confusion with the inter-broker port.
      - '${STREAMBUS_BIND:-127.0.0.1}:9095:9093'
    volumes:
      - ../alerts/alertmanager.yml:/etc/alertmanager/alertmanager.yml:ro
      - cluster-alertmanager:/alertmanager

  grafana:
    image: grafana/grafana:13.2.0
    restart: unless-stopped
    environment:
      GF_SECURITY_ADMIN_PASSWORD: ${GRAFANA_ADMIN_PASSWORD:-admin}
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/provisioning/dashboards/provisioned/streambus-overview.json
      GF_PLUGINS_PREINSTALL_AUTO_UPDATE: 'false'
      GF_ANALYTICS_REPORTING_ENABLED: 'false'
      GF_ANALYTICS_CHECK_FOR_UPDATES: 'false'
    ports:
      - '${STREAMBUS_BIND:-127.0.0.1}:3000:3000'
    volumes:
      - ./grafana/prometheus-only.yml:/etc/grafana/provisioning/datasources/streambus.yml:ro
      - ../dashboards:/etc/grafana/provisioning/dashboards:ro
      - cluster-grafana:/var/lib/grafana

volumes:
  data-1:
  data-2:
  data-3:
  cluster-prometheus:
  cluster-alertmanager:
  cluster-grafana:
