// `startCluster(3)`: a replicated cluster for testing failover.
import path from 'node:path'
import { nodeClock } from '@streambus/base/node'
import { sleep } from '@streambus/wire-client'
import { applyToCluster, checkedSpec } from './apply-file.ts'
import { type ClusterBroker, memoryBroker, processBroker } from './cluster-broker.ts'
import { Controls } from './controls.ts'
import { createTopics, type Topics } from './create-topics.ts'
import { freePort } from './free-port.ts'
import { refuseOldNode } from './node-version.ts'
import { Rig } from './rig/rig.ts'
import type { SettingValues } from './setting-values.ts'
import type { SpawnOptions } from './spawn-broker.ts'
import { tempDir } from './temp-dir.ts'

export interface ClusterOptions {
  /** Topics to create, with a replication factor of 3, or of the broker count if that is lower. */
  readonly topics?: Topics
  /** A resource file, as for `streambus apply -f`. Its replication factors are capped at the broker count. */
  readonly apply?: string
  /** Settings of all brokers by their Kafka names, as for `startBroker`. */
  readonly config?: SettingValues
  /**
   * Runs all brokers in this process with their data in memory, which starts faster. They can be killed, but not
   * paused. Default: one process per broker, with data on disk.
   */
  readonly memory?: boolean
  /** Contains one directory per broker, kept on `stop`. Default: a temporary directory, removed on `stop`. */
  readonly dataDir?: string
  /**
   * What one of the processes has for itself, such as an address or a disk.
   * @internal
   */
  readonly own?: (nodeId: number) => SpawnOptions
}

export interface TestCluster extends Controls {
  /** For clients: the addresses of all brokers. */
  readonly bootstrap: string
  readonly brokers: readonly ClusterBroker[]
  /** The partition's current leader; waits for an election if there is none. */
  leaderOf(topic: string, partition?: number): Promise<ClusterBroker>
  /** Stops all brokers, and removes their data unless `dataDir` was given. */
  stop(): Promise<void>
}

const READY_MS_MAX = 120_000
const LOOK_MS = 20
const BROKERS_MAX = 9
const VOTERS_MAX = 5

/**
 * Resolves when all brokers have joined and the metadata quorum is complete, so that the cluster tolerates one broker
 * failure (two with five brokers). On failure, throws and leaves nothing running.
 */
export async function startCluster(count = 3, options: ClusterOptions = {}): Promise<TestCluster> {
  refuseOldNode()
  if (!Number.isInteger(count) || count < 1 || count > BROKERS_MAX) {
    throw new RangeError(`a test cluster has 1 to ${BROKERS_MAX} brokers, not ${count}`)
  }
  const { memory = false, dataDir } = options
  const own = (nodeId: number): SpawnOptions => options.own?.(nodeId) ?? {}
  if (memory && dataDir !== undefined) throw new TypeError('memory and dataDir are mutually exclusive')
  const spec = options.apply === undefined ? null : await checkedSpec(options.apply)
  const temporary = memory || dataDir !== undefined ? null : tempDir('cluster')
  const directory = dataDir ?? temporary?.path ?? ''
  const hosts = Array.from({ length: count }, (_, index) => own(index + 1).host ?? '127.0.0.1')
  const listeners = await Promise.all(hosts.map(async host => `${host}:${await freePort()}`))
  const brokers: ClusterBroker[] = []
  const rig = new Rig()
  const stop = async (): Promise<void> => {
    // Shut down gracefully only if the data is kept, and one at a time so that leadership can move.
    if (dataDir === undefined) await Promise.all(brokers.map(broker => broker.kill()))
    else for (const broker of brokers.toReversed()) await broker.stop()
    temporary?.remove()
  }
  try {
    const open = memory ? memoryBroker : processBroker
    const begin = async (listener: string, index: number): Promise<ClusterBroker> => {
      const join = index === 0 ? {} : { 'cluster.join': listeners[0] as string }
      const special = own(index + 1)
      const ids = { 'node.id': index + 1, 'cluster.listener': listener, ...join }
      const config = { ...options.config, ...special.config, ...ids }
      return open(index + 1, { dataDir: path.join(directory, String(index + 1)), ...special, config, rig })
    }
    const began = await Promise.allSettled(listeners.map(begin))
    brokers.push(...began.flatMap(each => (each.status === 'fulfilled' ? [each.value] : [])))
    rig.nodes.push(...brokers)
    const failed = began.find(each => each.status === 'rejected')
    if (failed !== undefined) throw failed.reason
    await allIn(brokers)
    if (spec !== null) await applyToCluster(spec, brokers[0] as ClusterBroker, options.config)
    await createTopics(brokers[0]?.bootstrap ?? '', options.topics ?? [])
  } catch (error) {
    await stop()
    throw error
  }
  return {
    ...new Controls(rig),
    bootstrap: brokers.map(({ bootstrap }) => bootstrap).join(','),
    brokers,
    leaderOf: (topic, partition = 0) => leaderOf(brokers, topic, partition),
    stop
  }
}

/** Until the quorum is complete, one broker's failure may stop the cluster. */
async function allIn(brokers: readonly ClusterBroker[]): Promise<void> {
  const voters = Math.min(brokers.length % 2 === 0 ? brokers.length - 1 : brokers.length, VOTERS_MAX)
  await until(`the ${brokers.length} brokers did not form a cluster`, async () => {
    const states = await Promise.all(brokers.map(async ({ agent }) => agent?.membership().catch(() => null)))
    return states.every(state => state?.liveBrokers === brokers.length && state.voters >= voters) ? true : null
  })
}

function leaderOf(brokers: readonly ClusterBroker[], topic: string, partition: number): Promise<ClusterBroker> {
  return until(`no leader was elected for partition ${partition} of ${topic}`, async () => {
    for (const { agent } of brokers) {
      const leader = await agent?.leaderOf(topic, partition).catch(() => null)
      const found = brokers.find(({ nodeId, isRunning }) => nodeId === leader && isRunning)
      if (found !== undefined) return found
    }
    return null
  })
}

async function until<T>(problem: string, look: () => Promise<T | null>): Promise<T> {
  const untilMs = nodeClock.monotonicMs() + READY_MS_MAX
  for (;;) {
    const found = await look()
    if (found !== null) return found
    if (nodeClock.monotonicMs() > untilMs) throw new Error(`${problem} within ${READY_MS_MAX / 1000} s`)
    await sleep(nodeClock, LOOK_MS)
  }
}
