// Reads the cluster's feature levels.

import { check } from '@streambus/client'
import { apiVersionsApi } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import { packageVersion } from './version.ts'

export interface Feature {
  readonly name: string
  /** The finalized level; 0 if disabled. */
  readonly level: number
  readonly minLevel: number
  readonly maxLevel: number
}

/** By name, from the broker `nodeId` or from any. Throws BrokerError. */
export async function describeFeatures(cluster: ClusterClient, nodeId?: number): Promise<Feature[]> {
  const software = { clientSoftwareName: 'streambus-cli', clientSoftwareVersion: packageVersion() }
  const answer = await (nodeId === undefined
    ? cluster.sendToAny(apiVersionsApi, software)
    : (await cluster.node(nodeId)).send(apiVersionsApi, software))
  check('features', answer)
  const levels = new Map(answer.finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel]))
  return answer.supportedFeatures
    .map(({ name, minVersion: minLevel, maxVersion: maxLevel }) => {
      return { name, level: levels.get(name) ?? 0, minLevel, maxLevel }
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1))
}
