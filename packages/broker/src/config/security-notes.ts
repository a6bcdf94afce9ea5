// Names the security settings that are valid but, as in Kafka, do not apply to the listeners of this broker.

import type { ClusterConfig } from './cluster-settings.ts'
import { type DynamicLayers, HTTP_LISTENERS, type ListenerConfig, splitPrefix } from './listener-settings.ts'
import type { ListenerAddress } from './listeners.ts'

export function securityNotes(
  config: ListenerConfig & { readonly cluster: ClusterConfig },
  controller: ListenerAddress | null
): readonly string[] {
  const { values, listeners, ofListeners, cluster } = config
  const notes: string[] = []
  const known = new Set([...listeners.map(({ name }) => name), ...HTTP_LISTENERS].map(name => name.toLowerCase()))
  const orphans = [...ofListeners.keys()].filter(name => !known.has(splitPrefix(name)?.listener ?? ''))
  if (orphans.length > 0)
    notes.push(`these settings belong to no client listener of this broker: ${orphans.join(', ')}`)
  if (controller !== null && cluster.listener === null && values['cluster.listener'] === 'auto') {
    notes.push(
      `listener ${controller.name} is not opened: other brokers can join only if cluster.ssl.ca.location is set`
    )
  }
  return notes
}

/** Earlier releases applied a global ssl.client.auth to SASL_SSL listeners, so an upgrade may admit more clients. */
export function clientAuthWarnings(
  config: ListenerConfig,
  { broker, clusterDefault }: DynamicLayers
): readonly string[] {
  const plain = 'ssl.client.auth'
  const global = broker.get(plain) ?? clusterDefault.get(plain) ?? config.values[plain]
  if (global.toLowerCase() === 'none') return []
  const given = [...config.ofListeners.keys(), ...broker.keys(), ...clusterDefault.keys()].map(name =>
    name.toLowerCase()
  )
  return config.listeners.flatMap(({ name }, at) => {
    const own = `listener.name.${name.toLowerCase()}.${plain}`
    if (config.protocols[at] !== 'SASL_SSL' || given.includes(own)) return []
    const effect = `the SASL_SSL listener ${name} does not request a client certificate`
    return [`${effect}, because a global ${plain} does not apply to it (KIP-684): set ${own}=${global}, or =none`]
  })
}
