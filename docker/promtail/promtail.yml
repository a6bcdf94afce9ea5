# For stacks that still run Promtail, which reached end of life in March 2026. docker/alloy/config.alloy is the
# equivalent for Alloy. Mount this file at /etc/promtail/promtail.yml and Docker's socket at /var/run/docker.sock.

server:
  http_listen_port: 9080
  grpc_listen_port: 0

positions:
  filename: /tmp/positions.yaml

clients:
  - url: http://loki:3100/loki/api/v1/push

scrape_configs:
  - job_name: containers
    docker_sd_configs:
      - host: unix:///var/run/docker.sock
        refresh_interval: 5s
        filters:
          - name: label
            values: [streambus.logs=true]
    relabel_configs:
      - source_labels: [__meta_docker_container_label_com_docker_compose_service]
        target_label: service
    pipeline_stages:
      - match:
          selector: '{service="streambus"}'
          stages:
            - json:
                expressions:
                  timestamp: timestamp
                  level: level
                  service: service
                  broker_id: broker_id
                  cluster: cluster
            - timestamp:
                source: timestamp
                format: RFC3339Nano
                action_on_failure: skip
            - labels:
                level:
                service:
                broker_id:
                cluster:
