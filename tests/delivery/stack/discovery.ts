// Works out which targets Prometheus would discover from the Kubernetes manifests.
import {
  isSelected,
  type Labels,
  type Manifest,
  ofKind,
  type Service,
  type ServiceMonitor,
  type StatefulSet
} from './manifests.ts'
import type { RelabelConfig, ScrapeConfig } from './scrape-config.ts'

/** A target with its discovery labels, in the format of Prometheus's file-based discovery. */
export interface DiscoveredTarget {
  readonly targets: readonly [string]
  readonly labels: Labels
}

/** Returns the local address that stands in for a pod's container port. */
export type AddressOf = (podIndex: number, portName: string) => string

const NAMESPACE = 'streambus'

/** The targets of Prometheus's pod discovery: one for each container port. */
export function discoverPods(broker: StatefulSet, podCount: number, addressOf: AddressOf): DiscoveredTarget[] {
  const { metadata, spec } = broker.spec.template
  const ports = spec.containers.flatMap(container => container.ports.map(port => ({ ...port, container })))
  return range(podCount).flatMap(index =>
    ports.map(({ name, containerPort, container }) => ({
      targets: [addressOf(index, name)] as const,
      labels: {
        __meta_kubernetes_namespace: NAMESPACE,
        __meta_kubernetes_pod_name: `${broker.metadata.name}-${index}`,
        __meta_kubernetes_pod_phase: 'Running',
        __meta_kubernetes_pod_container_name: container.name,
        __meta_kubernetes_pod_container_port_name: name,
        __meta_kubernetes_pod_container_port_number: String(containerPort),
        ...metaLabels('__meta_kubernetes_pod', metadata.labels)
      }
    }))
  )
}

/** The targets of Prometheus's endpoints discovery: one for each pod and each port of the Services that select it. */
export function discoverEndpoints(
  manifests: readonly Manifest[],
  podCount: number,
  addressOf: AddressOf
): DiscoveredTarget[] {
  const [broker] = ofKind<StatefulSet>(manifests, 'StatefulSet')
  const podLabels = broker?.spec.template.metadata.labels
  return ofKind<Service>(manifests, 'Service')
    .filter(({ spec }) => isSelected(spec.selector, podLabels))
    .flatMap(({ metadata, spec }) => spec.ports.map(port => ({ metadata, port })))
    .flatMap(({ metadata, port }) =>
      range(podCount).map(index => ({
        targets: [addressOf(index, port.targetPort)] as const,
        labels: {
          __meta_kubernetes_namespace: NAMESPACE,
          __meta_kubernetes_service_name: metadata.name,
          __meta_kubernetes_endpoint_port_name: port.name,
          __meta_kubernetes_endpoint_ready: 'true',
          __meta_kubernetes_pod_name: `${broker?.metadata.name}-${index}`,
          ...metaLabels('__meta_kubernetes_service', metadata.labels ?? {})
        }
      }))
    )
}

/** The scrape job that the Prometheus Operator generates from a ServiceMonitor: only target selection and job name. */
export function operatorJob({ metadata, spec }: ServiceMonitor): ScrapeConfig {
  const [endpoint] = spec.endpoints
  const selected = Object.entries(spec.selector.matchLabels).map(([name, value]): RelabelConfig => {
    return { source_labels: [`__meta_kubernetes_service_label_${sanitize(name)}`], action: 'keep', regex: value }
  })
  const jobLabel: RelabelConfig[] =
    spec.jobLabel === undefined
      ? []
      : [
          {
            source_labels: [`__meta_kubernetes_service_label_${sanitize(spec.jobLabel)}`],
            regex: '(.+)',
            target_label: 'job',
            replacement: '${1}'
          }
        ]
  return {
    job_name: `serviceMonitor/${NAMESPACE}/${metadata.name}/0`,
    metrics_path: endpoint?.path ?? '',
    kubernetes_sd_configs: [{ role: 'endpoints' }],
    relabel_configs: [
      ...selected,
      { source_labels: ['__meta_kubernetes_endpoint_port_name'], action: 'keep', regex: endpoint?.port ?? '' },
      { source_labels: ['__meta_kubernetes_namespace'], target_label: 'namespace' },
      { source_labels: ['__meta_kubernetes_service_name'], target_label: 'service' },
      { source_labels: ['__meta_kubernetes_pod_name'], target_label: 'pod' },
      { source_labels: ['__meta_kubernetes_service_name'], target_label: 'job', replacement: '${1}' },
      ...jobLabel
    ]
  }
}

function metaLabels(prefix: string, labels: Labels): Labels {
  const entries = Object.entries(labels).flatMap(([name, value]) => [
    [`${prefix}_label_${sanitize(name)}`, value],
    [`${prefix}_labelpresent_${sanitize(name)}`, 'true']
  ])
  return Object.fromEntries(entries) as Labels
}

/** Sanitizes a label name as Prometheus's discovery does. */
function sanitize(name: string): string {
  return name.replaceAll(/[^a-zA-Z0-9_]/g, '_')
}

function range(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index)
}
