# An untested example that ships broker logs to Elasticsearch 8 or OpenSearch with Fluent Bit 4.2.
#
#   docker run -d --name fluent-bit -p 127.0.0.1:24224:24224 \
#     -e ELASTIC_HOST=elastic.example.com -e ELASTIC_USER=streambus-logs -e ELASTIC_PASSWORD=… \
#     -v ./docker/fluent-bit/fluent-bit.yaml:/fluent-bit/etc/fluent-bit.yaml:ro \
#     fluent/fluent-bit:4.2.8 -c /fluent-bit/etc/fluent-bit.yaml
#   docker run --pull=never … --log-driver fluentd --log-opt tag=streambus --log-opt fluentd-async=true streambus:latest
#
# For a broker that logs to a file (`npm start 2>> /var/log/streambus.log`), use the `tail` input with `path:
# /var/log/streambus.log`, `tag: streambus` and `parser: streambus`, and remove the filter.

service:
  flush: 1
  log_level: info

parsers:
  # One JSON object per line. The plain-text ready line passes through unparsed.
  - name: streambus
    format: json
    time_key: timestamp
    time_format: '%Y-%m-%dT%H:%M:%S.%LZ'
    # Keeps the field searchable in Elasticsearch.
    time_keep: on

pipeline:
  inputs:
    # Receives from Docker's `fluentd` log driver, which puts the line in the `log` field.
    - name: forward
      listen: 0.0.0.0
      port: 24224

  filters:
    - name: parser
      match: streambus
      key_name: log
      parser: streambus
      reserve_data: on

  outputs:
    - name: es
      match: streambus
      host: ${ELASTIC_HOST}
      port: 9200
      tls: on
      # Not http_api_key: fluent/fluent-bit#10885.
      http_user: ${ELASTIC_USER}
      http_passwd: ${ELASTIC_PASSWORD}
      # One index per day, such as streambus-2026.11.21. Delete old ones with a lifecycle policy.
      logstash_format: on
      logstash_prefix: streambus
      time_key_nanos: on
      # Deduplicates retried lines.
      generate_id: on
      # Elasticsearch 8 has no mapping types.
      suppress_type_name: on
