# One broker with a full observability stack: metrics, alerts, dashboards, logs and traces.
#
#   docker compose -f docker/compose.yaml up --build --wait
#   docker compose -f docker/compose.yaml --profile host up --wait    # adds host metrics
#   docker compose -f docker/compose.yaml down                        # --volumes also deletes the data
#
#   Kafka clients    localhost:9092 (from other containers: streambus:29092)
#   metrics, health  http://localhost:8080
#   schema registry  http://localhost:8081  (from other containers: http://streambus:8081)
#   Grafana          http://localhost:3000  (admin / admin: docker/.env)
#   Prometheus       http://localhost:9090
#   Alertmanager     http://localhost:9093
#   Jaeger           http://localhost:16686
#   Loki             http://localhost:3100, Alloy http://localhost:12345
#
# See docs/DEPLOY.md before you use this stack in production.

x-service: &service
  restart: unless-stopped
  # At most 30 MiB of log per container. Alloy reads the lines long before they are rotated.
  logging:
    driver: json-file
    options: { max-size: 10m, max-file: '3' }
  # Alloy collects the logs of containers with this label.
  labels:
    streambus.logs: 'true'

services:
  streambus:
    <<: *service
    build:
      context: ..
      dockerfile: docker/Dockerfile
    image: streambus:latest
    # The image is not published; never pull this name from a registry.
    pull_policy: build
    ports:
      - '${STREAMBUS_BIND:-127.0.0.1}:9092:9092'
      - '${STREAMBUS_BIND:-127.0.0.1}:8080:8080'
      - '${STREAMBUS_BIND:-127.0.0.1}:8081:8081'
    environment:
      # A client receives the advertised address of the listener that it connected to.
      STREAMBUS_LISTENERS: PLAINTEXT://:9092,INTERNAL://:29092
      STREAMBUS_ADVERTISED_LISTENERS: PLAINTEXT://localhost:9092,INTERNAL://streambus:29092
      STREAMBUS_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT
      # Traces slow and failed requests, and one in a thousand of the rest (tracing.sample.ratio).
      STREAMBUS_TRACING_OTLP_ENDPOINT: http://jaeger:4318
    volumes:
      - streambus-data:/data
    # The named volume already belongs to this user, so the container need not start as root.
    user: '1000:1000'
    read_only: true
    tmpfs:
      - /tmp
    cap_drop: [ALL]
    security_opt: ['no-new-privileges:true']
    # Each connection and each open segment needs a file descriptor.
    ulimits:
      nofile: { soft: 65536, hard: 65536 }
    mem_limit: 1g
    # Must exceed shutdown.grace.ms plus the final fsyncs.
    stop_grace_period: 1m
    # Readiness, so that dependent services wait until clients are served. The image's own check is liveness.
    healthcheck:
      test: [CMD, node, /opt/streambus/dist/cli/src/container.js, ready]
      interval: 10s
      timeout: 10s
      retries: 3
      start_period: 30s

  prometheus:
    <<: *service
    # The LTS release.
    image: prom/prometheus:v3.13.5
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=30d
      # Exemplars link latency panels to traces.
      - --enable-feature=exemplar-storage
    ports:
      - '${STREAMBUS_BIND:-127.0.0.1}:9090:9090'
    volumes:
      - ./prometheus/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../alerts/streambus-alerts.yml:/etc/prometheus/rules/streambus-alerts.yml:ro
      - ../alerts/streambus-recording.yml:/etc/prometheus/rules/streambus-recording.yml:ro
      - prometheus-data:/prometheus
    depends_on:
      streambus: { condition: service_healthy }

  alertmanager:
    <<: *service
    image: prom/alertmanager:v0.34.2
    command:
      - --config.file=/etc/alertmanager/alertmanager.yml
      - --storage.path=/alertmanager
      # A single instance needs no gossip.
      - --cluster.listen-address=
    ports:
      - '${STREAMBUS_BIND:-127.0.0.1}:9093:9093'
    volumes:
      - ../alerts/alertmanager.yml:/etc/alertmanager/alertmanager.yml:ro
      - alertmanager-data:/alertmanager

  grafana:
    <<: *service
    image: grafana/grafana:13.2.0
    environment:
      GF_SECURITY_ADMIN_PASSWORD: ${GRAFANA_ADMIN_PASSWORD:-admin}
      GF_USERS_ALLOW_SIGN_UP: 'false'
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/provisioning/dashboards/provisioned/streambus-overview.json
      # Otherwise Grafana 13.2 and later updates its data source plugins at each start.
      GF_PLUGINS_PREINSTALL_AUTO_UPDATE: 'false'
      GF_ANALYTICS_REPORTING_ENABLED: 'false'
      GF_ANALYTICS_CHECK_FOR_UPDATES: 'false'
    ports:
      - '${STREAMBUS_BIND:-127.0.0.1}:3000:3000'
    volumes:
      - ./grafana/datasources:/etc/grafana/provisioning/datasources:ro
      - ../dashboards:/etc/grafana/provisioning/dashboards:ro
      - grafana-data:/var/lib/grafana
    depends_on: [prometheus, loki, jaeger]

  loki:
    <<: *service
    image: grafana/loki:3.7.8
    command: [-config.file=/etc/loki/loki.yml]
    ports:
      - '${STREAMBUS_BIND:-127.0.0.1}:3100:3100'
    volumes:
      - ./loki/loki.yml:/etc/loki/loki.yml:ro
      - loki-data:/loki

  alloy:
    <<: *service
    image: grafana/alloy:v1.19.1
    command:
      - run
      - --server.http.listen-addr=0.0.0.0:12345
      - --storage.path=/var/lib/alloy/data
      - --disable-reporting
      - /etc/alloy/config.alloy
    ports:
      - '${STREAMBUS_BIND:-127.0.0.1}:12345:12345'
    volumes:
      - ./alloy/config.alloy:/etc/alloy/config.alloy:ro
      # `ro` does not restrict a socket: access to it is equivalent to root on the host.
      - /var/run/docker.sock:/var/run/docker.sock:ro
      - alloy-data:/var/lib/alloy/data
    depends_on: [loki]

  # Keeps its last 100,000 traces in memory. OTLP: 4317 gRPC, 4318 HTTP.
  jaeger:
    <<: *service
    image: jaegertracing/jaeger:2.21.0
    ports:
      - '${STREAMBUS_BIND:-127.0.0.1}:16686:16686'
      - '${STREAMBUS_BIND:-127.0.0.1}:4317:4317'
      - '${STREAMBUS_BIND:-127.0.0.1}:4318:4318'

  # Host metrics. Linux only, so it has its own profile.
  node-exporter:
    <<: *service
    profiles: [host]
    image: prom/node-exporter:v1.12.1
    command: [--path.rootfs=/host]
    pid: host
    volumes:
      - /:/host:ro,rslave

volumes:
  streambus-data:
  prometheus-data:
  alertmanager-data:
  grafana-data:
  loki-data:
  alloy-data:
