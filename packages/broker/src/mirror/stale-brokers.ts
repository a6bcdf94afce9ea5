// Keeps a mirror from trusting a broker of the source that is cut off from its cluster.
import { waitAtMost } from '@streambus/base/scheduling'
import { Errors, metadataApi } from '@streambus/protocol'
import { BrokerError, type ClusterClient } from '@streambus/wire-client'

const BROKER_TIMEOUT_MS = 1_000

/**
 * Call this before reading offsets that must be the latest. An isolated broker still names itself as the leader or
 * coordinator, but the other brokers no longer list it. If the brokers' lists disagree, the client therefore takes its
 * metadata from another broker. A majority must respond, because the mirror may be on the isolated side of the network
 * partition.
 */
export function avoidStaleBroker(source: ClusterClient): Promise<void> {
  return source.retry(async () => {
    const { address } = await source.any()
    const ids = (await source.metadata([])).brokers.map(({ nodeId }) => nodeId)
    const listsAll = async (id: number): Promise<boolean> => {
      const { brokers } = await (await source.node(id)).send(metadataApi, { topics: [], allowAutoTopicCreation: false })
      return ids.every(each => brokers.some(({ nodeId }) => nodeId === each))
    }
    const requests = ids.map(id => listsAll(id).catch(() => null))
    const early = await Promise.all(requests.map(each => waitAtMost(source.clock, BROKER_TIMEOUT_MS, each)))
    const results = early.includes(false) || isMajority(early) ? early : await Promise.all(requests)
    if (!results.includes(false)) {
      if (isMajority(results)) return
      throw new BrokerError(Errors.LEADER_NOT_AVAILABLE, 'the source', 'at least half of its brokers do not respond')
    }
    source.avoid(address)
    throw new BrokerError(Errors.LEADER_NOT_AVAILABLE, 'the source', 'its brokers disagree on which of them are live')
  })
}

/** Whether more than half of the brokers have responded. */
function isMajority(results: readonly unknown[]): boolean {
  return results.filter(each => typeof each === 'boolean').length > results.length / 2
}
