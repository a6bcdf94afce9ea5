# One broker with Prometheus, Grafana, and the starter alerts and dashboard. It has no Alertmanager, logs or traces:
#
#   docker compose -f docker/minimal/compose.yaml up --wait
#
#   Kafka clients    localhost:9092
#   console, health  http://localhost:8080
#   Prometheus       http://localhost:9090  (firing alerts at /alerts)
#   Grafana          http://localhost:3000  (admin / admin)

name: streambus-minimal

services:
  streambus:
    build:
      context: ../..
      dockerfile: docker/Dockerfile
    image: streambus:latest
    # The image is not published; never pull this name from a registry.
    pull_policy: build
    ports: ['127.0.0.1:9092:9092', '127.0.0.1:8080:8080']
    volumes: ['streambus-data:/data']
    stop_grace_period: 1m

  prometheus:
    image: prom/prometheus:v3.13.5
    ports: ['127.0.0.1:9090:9090']
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      # For the full set of alerts, remove `starter/` from this path.
      - ../../alerts/starter/streambus-alerts.yml:/etc/prometheus/rules/streambus-alerts.yml:ro
      # Only the full set of alerts and the SLO panels need the recording rules.
      - ../../alerts/streambus-recording.yml:/etc/prometheus/rules/streambus-recording.yml:ro

  grafana:
    image: grafana/grafana:13.2.0
    ports: ['127.0.0.1:3000:3000']
    environment:
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/provisioning/dashboards/provisioned/streambus-starter.json
    volumes:
      - ../grafana/prometheus-only.yml:/etc/grafana/provisioning/datasources/streambus.yml:ro
      - ../../dashboards:/etc/grafana/provisioning/dashboards:ro

volumes:
  streambus-data:
