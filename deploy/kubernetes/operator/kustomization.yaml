# The broker with a ServiceMonitor and PrometheusRules for the Prometheus operator:
#
#   kubectl apply -n streambus -k deploy/kubernetes/operator

apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

resources:
  - ../base
  - service-monitor.yaml
  - prometheus-rule.yaml

# Add the label that your operator selects by. For kube-prometheus-stack it is the Helm release name.
# labels:
#   - pairs:
#       release: prometheus
