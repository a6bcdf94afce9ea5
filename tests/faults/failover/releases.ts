// Upgrades and rollbacks of one broker as a fault, which measures how long they delay real producers.
import assert from 'node:assert/strict'
import type { SpawnOptions } from '@streambus/testkit'
import { installRelease, WORKING_TREE } from '../../releases/upgrade/release.ts'
import { Rollout } from '../../releases/upgrade/rollout.ts'
import type { Cleanup } from '../durability/cleanup.ts'
import type { ClusterFiles, Fault } from './fault.ts'

export function releases(commit: string, brokerCount: number) {
  return async (cleanup: Cleanup, { directory, onOutput }: ClusterFiles): Promise<Fault> => {
    const release = await installRelease(commit)
    const own = (nodeId: number): SpawnOptions => ({ onOutput: text => onOutput(nodeId, text) })
    const rollout = await Rollout.start(brokerCount, { release, settings: {}, directory, cleanup, own })
    const { cluster } = rollout
    return {
      cluster,
      async strike({ broker: { nodeId }, say }) {
        await rollout.restartWith(nodeId, rollout.releaseOf(nodeId) === release ? WORKING_TREE : release)
        say(`restarted with ${rollout.releaseOf(nodeId).name}`)
        return null
      },
      async finish(settle) {
        const restartAll = async (): Promise<void> => {
          for (const { nodeId } of cluster.brokers) await rollout.restartWith(nodeId, WORKING_TREE).then(settle)
        }
        await restartAll()
        const level = await rollout.finalize()
        assert(level !== null, '`streambus cluster status` reports no pending upgrade')
        console.log(`all brokers upgraded, metadata.version raised to ${level}`)
        await restartAll()
      }
    }
  }
}
