# Provisions the dashboards when this folder is mounted at /etc/grafana/provisioning/dashboards. They are read-only in
# Grafana; save a copy to edit one.

apiVersion: 1

providers:
  - name: streambus
    folder: StreamBus
    type: file
    disableDeletion: true
    allowUiUpdates: false
    updateIntervalSeconds: 30
    options:
      path: /etc/grafana/provisioning/dashboards/provisioned
      foldersFromFilesStructure: false
