# `kubectl apply -k deploy/kubernetes` deploys a single broker. See base/kustomization.yaml.

apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

resources:
  - base
