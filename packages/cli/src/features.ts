// Asks a broker for the protocol features of its cluster.
import { apiVersionsApi } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import { check } from './answers.ts'
import { packageVersion } from './version.ts'

export interface Feature {
  readonly name: string
  /** In force; 0: off. */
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
