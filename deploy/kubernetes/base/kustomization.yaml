# A single broker and its Services. It needs no CRDs:
#
#   kubectl create namespace streambus
#   kubectl apply -n streambus -k deploy/kubernetes
#
# With the Prometheus operator, apply deploy/kubernetes/operator instead. For a plain Prometheus, see
# deploy/kubernetes/prometheus and docs/KUBERNETES.md.

apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

resources:
  - service-account.yaml
  - service-headless.yaml
  - service.yaml
  - service-metrics.yaml
  - statefulset.yaml
  - pod-disruption-budget.yaml

# The image is not published. Build it, push it to your registry and put its name here.
images:
  - name: streambus
    newName: registry.example.com/streambus
