// Names the security settings that are valid but, as in Kafka, do not apply to the listeners of this broker.

import type { ClusterConfig } from './cluster-settings.ts'
import { HTTP_LISTENERS, type ListenerConfig, splitPrefix } from './listener-settings.ts'
import type { ListenerAddress } from './listeners.ts'

export function securityNotes(
  config: ListenerConfig & { readonly cluster: ClusterConfig },
  controller: ListenerAddress | null
): readonly string[] {
  const { values, listeners, protocols, ofListeners, cluster } = config
  const notes: string[] = []
  const known = new Set([...listeners.map(({ name }) => name), ...HTTP_LISTENERS].map(name => name.toLowerCase()))
  const orphans = [...ofListeners.keys()].filter(name => !known.has(splitPrefix(name)?.listener ?? ''))
  if (orphans.length > 0)
    notes.push(`these settings belong to no client listener of this broker: ${orphans.join(', ')}`)
  for (const [at, { name }] of listeners.entries()) {
    const own = `listener.name.${name.toLowerCase()}.ssl.client.auth`
    if (protocols[at] !== 'SASL_SSL' || values['ssl.client.auth'] === 'none' || ofListeners.has(own)) continue
    notes.push(`ssl.client.auth does not apply to the SASL_SSL listener ${name} (KIP-684): set ${own} if it should`)
  }
  if (controller !== null && cluster.listener === null && values['cluster.listener'] === 'auto') {
    notes.push(`listener ${controller.name} stays closed: other brokers can join only with cluster.ssl.ca.location`)
  }
  return notes
}
