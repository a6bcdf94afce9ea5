// Kills three real brokers under transactional load, deletes their disks, restores them from the store, and repeats.
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createClient } from '@streambus/client'
import type { TestCluster } from '@streambus/testkit'
import type { ClusterClient } from '@streambus/wire-client'
import { eventually, until } from '../../../tools/wait.ts'
import { Random } from '../../sim/kit/random.ts'
import { holds } from '../../sim/kit/violation.ts'
import { checkRunning, IDS, startCampaignCluster, untilHealthy } from '../../support/cluster.ts'
import { printed } from '../../support/printed.ts'
import type { Cleanup } from '../durability/cleanup.ts'
import { type Contents, checkKept, checkLoss, checkOffsets, checkWhole, type Loss, readContents } from './oracle.ts'
import { createTopics, INPUT, PARTITIONS, Pipeline, PLAIN } from './pipeline.ts'

/** The continuous backup has its default settings. */
const SETTINGS = {
  'log.cleaner.backoff.ms': 1_000,
  'log.retention.check.interval.ms': 1_000,
  'offsets.topic.num.partitions': 3,
  'transaction.state.log.num.partitions': 3
}
/** Longer than the default backup interval, so that a kill can hit every phase of a backup. */
const KILL_MS_MAX = 22_000
const WAIT_MS_MAX = 90_000
const VALUES_PER_RUN = 1_000_000
const RETRY = { totalMs: 20_000, pauseMs: 20, pauseMsMax: 200 }

export interface CampaignOptions {
  readonly directory: string
  /** The store of the cluster that has been restored this many times. */
  readonly urlOf: (generation: number) => string
  readonly seed: number
  readonly cleanup: Cleanup
}

export interface Figures extends Loss {
  readonly loadMs: number
  readonly transactions: number
  readonly aborts: number
  readonly records: number
  readonly remoteSegments: number
  readonly restoreMs: number
  /** From the end of the restore until all ISRs are full. */
  readonly startMs: number
}

interface Restored {
  readonly createdAt: string
  readonly remoteSegments: number
  readonly damage: readonly string[]
}

/** Methods throw Violation. */
export class Campaign {
  readonly #options: CampaignOptions
  readonly #random: Random
  readonly #data: string
  #cluster: TestCluster | null = null
  #generation = 0
  #restored: Contents = { logs: new Map(), offsets: [] }

  constructor(options: CampaignOptions) {
    this.#options = options
    this.#random = new Random(options.seed)
    this.#data = path.join(options.directory, 'data')
  }

  async begin(): Promise<void> {
    await this.#start()
    await this.#withClient(createTopics)
  }

  async run(): Promise<Figures> {
    const url = this.#options.urlOf(this.#generation)
    const pipeline = this.#load()
    const beganMs = Date.now()
    const hasCopied = (): boolean => pipeline.acknowledged.some(({ topic }) => topic === PLAIN)
    await until(hasCopied, 'the group has committed', WAIT_MS_MAX)
    // Wait for a new backup, because the backup at startup has no records of this run.
    await this.#untilCut(Date.now() + 1_000)
    await sleep(this.#random.between(0, KILL_MS_MAX))
    const cluster = this.#cluster as TestCluster
    checkRunning(cluster)
    const killMs = Date.now()
    await Promise.all([cluster.kill(), pipeline.stop()])
    const { acknowledged, abortCount: aborts } = pipeline
    fs.rmSync(this.#data, { recursive: true })

    const deletedMs = Date.now()
    const { createdAt, remoteSegments } = await this.#restore(url)
    const restoredMs = Date.now()
    this.#generation++
    await this.#start()
    const times = { loadMs: killMs - beganMs, restoreMs: restoredMs - deletedMs, startMs: Date.now() - restoredMs }
    const contents = await this.#withClient(readContents)
    checkWhole(contents)
    checkOffsets(contents, pipeline.received)
    checkKept(contents, this.#restored)
    const [records, before] = [countOf(contents), countOf(this.#restored)]
    holds(records > before, 'NO_PROGRESS', () => 'the restored cluster has no record of this run')
    this.#restored = contents
    const loss = checkLoss(contents, acknowledged, { cutMs: Date.parse(createdAt), killMs })
    return { ...loss, ...times, transactions: acknowledged.length, aborts, records, remoteSegments }
  }

  /** Lets the group finish on the last restored cluster. Resolves with the number of inputs, each copied once. */
  async finish(): Promise<number> {
    const pipeline = this.#load()
    await sleep(3_000)
    pipeline.isSourceStopped = true
    let inputs = 0
    await eventually(async () => {
      await sleep(500)
      const contents = await this.#withClient(readContents)
      checkWhole(contents)
      const countIn = (topic: string): number =>
        PARTITIONS.reduce((sum, partition) => sum + (contents.logs.get(`${topic}-${partition}`)?.length ?? 0), 0)
      inputs = countIn(INPUT)
      holds(countIn(PLAIN) === inputs, 'NO_PROGRESS', () => 'the group has not copied all inputs')
    }, WAIT_MS_MAX)
    await pipeline.stop()
    return inputs
  }

  #untilCut(afterMs: number): Promise<void> {
    return eventually(async () => {
      const listed = await printed(['restore', this.#options.urlOf(this.#generation), '--list', '--json'])
      const { createdAt = '' } = (JSON.parse(listed) as { createdAt: string }[]).at(-1) ?? {}
      holds(Date.parse(createdAt) > afterMs, 'TOO_OLD', () => `the last cut is of ${createdAt}`)
    }, WAIT_MS_MAX)
  }

  async #restore(url: string): Promise<Restored> {
    const output = await printed(['restore', url, '--log-dirs', this.#data, '--json'])
    holds(output !== '', 'RESTORE', () => `\`streambus restore ${url}\` has failed`)
    const restored = JSON.parse(output) as Restored
    holds(restored.damage.length === 0, 'RESTORE', () => restored.damage.join('\n'))
    return restored
  }

  async #start(): Promise<void> {
    const { directory, cleanup, urlOf } = this.#options
    const config = { ...SETTINGS, 'remote.storage.url': urlOf(this.#generation) }
    this.#cluster = await startCampaignCluster(IDS.length, { directory, cleanup, dataDir: this.#data, config })
    await this.#withClient(untilHealthy)
  }

  #load(): Pipeline {
    const generation = this.#generation
    return new Pipeline(this.#connect(1_000), this.#random.fork(`load ${generation}`), generation * VALUES_PER_RUN)
  }

  #connect(retryMs: number): ClusterClient {
    const bootstrap = this.#cluster?.bootstrap ?? ''
    return createClient({ bootstrap, clientId: 'disaster', retry: { ...RETRY, totalMs: retryMs } })
  }

  async #withClient<T>(use: (client: ClusterClient) => Promise<T>): Promise<T> {
    const client = this.#connect(RETRY.totalMs)
    try {
      return await use(client)
    } finally {
      await client.destroy()
    }
  }
}

function countOf({ logs }: Contents): number {
  return [...logs.values()].reduce((sum, { length }) => sum + length, 0)
}
