// Tracks which release each broker of a cluster runs, changes it by a restart, and raises `metadata.version`.
import assert from 'node:assert/strict'
import { withClient } from '@streambus/client'
import type { ClusterOptions, TestCluster } from '@streambus/testkit'
import { eventually } from '../../../tools/wait.ts'
import {
  brokerOf,
  type CampaignClusterOptions,
  checkRunning,
  startCampaignCluster,
  untilHealthy
} from '../../support/cluster.ts'
import { printed, printedJson } from '../../support/printed.ts'
import type { Release } from './release.ts'

export type Settings = Record<string, string | number>

/** The testkit's other settings are omitted, because an earlier release rejects those that it does not know. */
const NODE_SETTINGS = ['node.id', 'log.dirs', 'listeners', 'admin.listener', 'schema.registry.listener']
/** Omitted for a single broker, whose release may not support clusters. */
const CLUSTER_SETTINGS = ['cluster.listener', 'cluster.join']

interface ReleaseOptions extends Pick<CampaignClusterOptions, 'directory' | 'cleanup' | 'own'> {
  readonly release: Release
  /** Read again at each start of a broker. */
  readonly settings: Settings
}

export class Rollout {
  readonly cluster: TestCluster
  /** By node id. */
  readonly #releases: Map<number, Release>

  private constructor(cluster: TestCluster, releases: Map<number, Release>) {
    this.cluster = cluster
    this.#releases = releases
  }

  /** Starts `count` brokers of one release. */
  static async start(count: number, { release, settings, ...options }: ReleaseOptions): Promise<Rollout> {
    const releases = new Map(Array.from({ length: count }, (_, index) => [index + 1, release]))
    const names = count === 1 ? NODE_SETTINGS : [...NODE_SETTINGS, ...CLUSTER_SETTINGS]
    const selectExecutable: ClusterOptions['selectExecutable'] = defaults => ({
      executable: (releases.get(Number(defaults['node.id'])) as Release).executable,
      settings: {
        ...settings,
        ...Object.fromEntries(Object.entries(defaults).filter(([name]) => names.includes(name)))
      }
    })
    // Use the form of `cluster.join` that every release supports.
    const cluster = await startCampaignCluster(count, { ...options, hasFullJoinList: false, selectExecutable })
    const rollout = new Rollout(cluster, releases)
    if (count > 1) await rollout.untilHealthy()
    return rollout
  }

  releaseOf(nodeId: number): Release {
    return this.#releases.get(nodeId) as Release
  }

  /** Rejects if the exit code after `stop` is not 0. */
  async restartWith(nodeId: number, release: Release, how: 'stop' | 'kill' = 'stop'): Promise<void> {
    checkRunning(this.cluster)
    await brokerOf(this.cluster, nodeId)[how]()
    this.#releases.set(nodeId, release)
    await brokerOf(this.cluster, nodeId).start()
  }

  async untilHealthy(): Promise<void> {
    const { bootstrap } = this.cluster
    const healthy = withClient({ bootstrap, clientId: 'health' }, client =>
      untilHealthy(client, [...this.#releases.keys()])
    )
    await healthy.finally(() => checkRunning(this.cluster))
  }

  /** Resolves with whether the cluster has accepted the level. */
  async setLevel(level: number): Promise<boolean> {
    const output = await printed(['feature', 'set', `metadata.version=${level}`, '-b', this.cluster.bootstrap])
    return output.startsWith('set')
  }

  /** Raises `metadata.version` as `cluster status` advises. Resolves with the new level; null if none is pending. */
  async finalize(): Promise<number | null> {
    const level = await this.#pendingLevel()
    if (level === null) return null
    assert(await this.setLevel(level), `metadata.version ${level} was rejected`)
    await eventually(async () => assert.equal(await this.#pendingLevel(), null), 60_000)
    return level
  }

  async #pendingLevel(): Promise<number | null> {
    const [status] = await printedJson(['cluster', 'status', '-b', this.cluster.bootstrap])
    return (status as { pendingUpgrade: { supportedLevel: number } | null }).pendingUpgrade?.supportedLevel ?? null
  }
}
