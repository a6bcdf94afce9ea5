// Upgrades and rollbacks of one broker as a fault, which measures how long they delay real producers.
import assert from 'node:assert/strict'
import { installRelease, WORKING_TREE } from '../../releases/upgrade/release.ts'
import { ReleaseCluster } from '../../releases/upgrade/release-cluster.ts'
import type { Cleanup } from '../durability/cleanup.ts'
import type { ClusterFiles, Fault } from './fault.ts'

export function releases(commit: string, ids: readonly number[]) {
  return async (cleanup: Cleanup, files: ClusterFiles): Promise<Fault> => {
    const release = await installRelease(commit)
    const cluster = await ReleaseCluster.start({ ...files, release, ids, settings: {}, cleanup })
    return {
      cluster,
      async strike({ broker: { nodeId }, say }) {
        const broker = cluster.broker(nodeId)
        await broker.restartWith(broker.release === release ? WORKING_TREE : release)
        say(`restarted with ${broker.release.name}`)
        return null
      },
      async finish(settle) {
        const restartAll = async (): Promise<void> => {
          for (const broker of cluster.brokers) await broker.restartWith(WORKING_TREE).then(settle)
        }
        await restartAll()
        const level = await cluster.finalize()
        assert(level !== null, '`streambus cluster status` reports no pending upgrade')
        console.log(`all brokers upgraded, metadata.version raised to ${level}`)
        await restartAll()
      }
    }
  }
}
