# Grafana's data sources for metrics, alerts, logs and traces, with links between them:
#   metric → trace   exemplars on latency panels carry a trace_id
#   log → trace      the trace_id in a line
#   trace → log      the lines of the same service with that trace_id
#   trace → metric   the service's requests and their latency at that time
# `$$` escapes `$`, because Grafana expands environment variables in this file.

apiVersion: 1

datasources:
  - name: Prometheus
    uid: prometheus
    type: prometheus
    access: proxy
    url: http://prometheus:9090
    isDefault: true
    jsonData:
      httpMethod: POST
      prometheusType: Prometheus
      # The scrape interval, from which Grafana derives $__rate_interval.
      timeInterval: 15s
      manageAlerts: true
      alertmanagerUid: alertmanager
      exemplarTraceIdDestinations:
        - name: trace_id
          datasourceUid: jaeger
          urlDisplayLabel: Trace

  - name: Alertmanager
    uid: alertmanager
    type: alertmanager
    access: proxy
    url: http://alertmanager:9093
    jsonData:
      implementation: prometheus
      handleGrafanaManagedAlerts: false

  - name: Loki
    uid: loki
    type: loki
    access: proxy
    url: http://loki:3100
    jsonData:
      maxLines: 1000
      derivedFields:
        - name: trace_id
          matcherType: regex
          matcherRegex: '"trace_id":"([0-9a-f]{32})"'
          url: $${__value.raw}
          urlDisplayLabel: Trace
          datasourceUid: jaeger

  - name: Jaeger
    uid: jaeger
    type: jaeger
    access: proxy
    url: http://jaeger:16686
    jsonData:
      nodeGraph:
        enabled: true
      tracesToLogsV2:
        datasourceUid: loki
        spanStartTimeShift: -5m
        spanEndTimeShift: 5m
        tags:
          - key: service.name
            value: service
        filterByTraceID: true
        filterBySpanID: false
      tracesToMetrics:
        datasourceUid: prometheus
        spanStartTimeShift: -15m
        spanEndTimeShift: 15m
        tags:
          - key: service.name
            value: job
        queries:
          - name: Requests per second
            query: sum by (api) (rate(streambus_request_duration_seconds_count{$$__tags}[5m]))
          - name: 99th percentile of request duration
            query: histogram_quantile(0.99, sum by (api, le) (rate(streambus_request_duration_seconds_bucket{$$__tags}[5m])))
