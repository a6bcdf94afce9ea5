// A cluster of three brokers in which each fault hits a random broker.
import path from 'node:path'
import { type SeededPrng, startCluster, tempDir } from '@streambus/testkit'
import type { OUTAGES } from '../../faults/failover/ends.ts'
import type { Killable } from './under-kills.ts'
import type { LogProgress } from './workers.ts'

export type EndOf = (typeof OUTAGES)[string]

/** `end` takes the chosen broker down and brings it back. */
export async function oneOfThree(
  prng: SeededPrng,
  end: EndOf,
  say: LogProgress
): Promise<Killable & { close(): Promise<void> }> {
  const directory = tempDir('three')
  const cluster = await startCluster(3, { dataDir: directory.path, config: { 'log.level': 'warn' } })
  return {
    bootstrap: cluster.bootstrap,
    async killAndStart() {
      const broker = prng.pick(cluster.brokers)
      say(`broker ${broker.nodeId} ends`)
      await end({ cluster, broker, directory: path.join(directory.path, String(broker.nodeId)) })
    },
    async close() {
      await Promise.all(cluster.brokers.map(broker => broker.kill()))
      directory.remove()
    }
  }
}
