// The ways to take brokers down and bring them back.
import fs from 'node:fs'
import type { ClusterBroker, TestCluster } from '@streambus/testkit'

const PAUSE_MS = 3_000

export interface OutageTarget {
  readonly cluster: TestCluster
  readonly broker: ClusterBroker
  /** The broker's data directory. */
  readonly directory: string
}

export const OUTAGES: Readonly<Record<string, (ending: OutageTarget) => Promise<void>>> = {
  async kill({ broker }) {
    await broker.kill()
    await broker.start()
  },
  async stop({ broker }) {
    await broker.stop()
    await broker.start()
  },
  async pause({ broker }) {
    await broker.pause()
    await new Promise(resolve => setTimeout(resolve, PAUSE_MS))
    await broker.start()
  },
  /** Restarts the broker with an empty disk. */
  async wipe({ broker, directory }) {
    await broker.kill()
    fs.rmSync(directory, { recursive: true })
    await broker.start()
  },
  async 'kill-all'({ cluster }) {
    await cluster.kill()
    await Promise.all(cluster.brokers.map(each => each.start()))
  }
}
