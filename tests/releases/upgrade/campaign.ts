// Takes five brokers from an earlier release to the working tree and back, one at a time and under load.
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { nodeClock } from '@streambus/base/node'
import { createClient } from '@streambus/client'
import { eventually, withTimeout } from '../../../tools/wait.ts'
import { Pipeline, PLAIN } from '../../faults/disaster/pipeline.ts'
import type { Cleanup } from '../../faults/durability/cleanup.ts'
import { BROKER_SETTINGS } from '../../faults/queues/groups.ts'
import { BROKER_IDS, QueueLoad } from '../../faults/queues/load.ts'
import type { Session } from '../../faults/safety/session.ts'
import { Random, shuffled } from '../../sim/kit/random.ts'
import { holds } from '../../sim/kit/violation.ts'
import { GroupLoad } from './group-load.ts'
import { createPipelineTopics, enableTiering, untilTiered, verifyBackup, verifyPipeline } from './pipeline-load.ts'
import { RecordLoad, WAIT_MS_MAX } from './record-load.ts'
import { type Release, WORKING_TREE } from './release.ts'
import { ReleaseCluster, type Settings } from './release-cluster.ts'

/** The first `metadata.version` with both queues and the object store. */
const STORE_LEVEL = 28
const PHASE_MS_MAX = 1_200_000
const PIPELINE_PAUSE_MS = 400
const JOBS_PER_SECOND = 2

const SETTINGS = {
  'log.cleaner.backoff.ms': 2_000,
  'log.retention.check.interval.ms': 1_000,
  'group.initial.rebalance.delay.ms': 0,
  'offsets.topic.num.partitions': 3,
  'transaction.state.log.num.partitions': 3
}

export interface CampaignOptions {
  readonly release: Release
  /** The highest `metadata.version` of `release`. */
  readonly level: number
  readonly rollbacks: number
  readonly directory: string
  readonly seed: number
  readonly cleanup: Cleanup
  readonly log: (line: string) => void
}

/** Throws the first Violation. A violation in a background client becomes an unhandled rejection. */
export async function runUpgrade(options: CampaignOptions): Promise<void> {
  const { directory, level } = options
  fs.mkdirSync(path.join(directory, 'store'), { recursive: true })
  const onOutput = (id: number, text: string): void => fs.appendFileSync(path.join(directory, `${id}.log`), text)
  const settings = level < STORE_LEVEL ? SETTINGS : allSettings(directory)
  const cluster = await ReleaseCluster.start({ ...options, ids: BROKER_IDS, settings, onOutput })
  const random = new Random(options.seed)
  const connect = (clientId: string): Session => {
    const client = createClient({ bootstrap: cluster.bootstrap, clientId, requestTimeoutMs: 10_000 })
    options.cleanup.add(clientId, () => client.destroy())
    return { client, clock: nodeClock, random: random.fork(clientId) }
  }
  const session = connect('campaign')
  const records = new RecordLoad(connect('producers'))
  await withTimeout(Promise.all([records.create(), createPipelineTopics(session)]), 'the topics', WAIT_MS_MAX)
  const group = new GroupLoad(['reader-1', 'reader-2'].map(connect), records.ledgersOf('three'))
  const pipeline = new Pipeline(connect('pipeline').client, random.fork('pipeline'), 0, PIPELINE_PAUSE_MS)
  await new Campaign({ ...options, cluster, session, records, group, pipeline }).run()
  await Promise.all([group.stop(), pipeline.stop()])
  cluster.checkRunning()
  await Promise.all(cluster.brokers.map(broker => broker.kill()))
}

function storeUrl(directory: string): string {
  return pathToFileURL(path.join(directory, 'store')).href
}

/** Includes the settings of queues and of the store, which a release below `STORE_LEVEL` rejects. */
function allSettings(directory: string): Settings {
  const intervals = { 'remote.backup.interval.ms': 2_000, 'remote.log.manager.task.interval.ms': 1_000 }
  return { ...BROKER_SETTINGS, ...SETTINGS, ...intervals, 'remote.storage.url': storeUrl(directory) }
}

interface Context extends CampaignOptions {
  readonly cluster: ReleaseCluster
  readonly session: Session
  readonly records: RecordLoad
  readonly group: GroupLoad
  readonly pipeline: Pipeline
}

class Campaign {
  readonly #context: Context
  /** Null until queues and the store are in use. */
  #queues: QueueLoad | null = null
  #remoteSegments = 0

  constructor(context: Context) {
    this.#context = context
  }

  async run(): Promise<void> {
    const { cluster, release, level, rollbacks, directory, log } = this.#context
    await this.#phase('first writes', async () => (level < STORE_LEVEL ? undefined : this.#startQueuesAndTiering()))
    for (let round = 0; round < rollbacks; round++) {
      await this.#phase('upgrade', () => this.#rollingRestart(WORKING_TREE))
      await this.#phase('rollback', () => this.#rollingRestart(release))
    }
    for (const { settings } of cluster.brokers) Object.assign(settings, allSettings(directory))
    await this.#phase('final upgrade', async () => {
      await this.#rollingRestart(WORKING_TREE)
      log(`metadata.version is ${(await cluster.finalize()) ?? level}`)
      if (level < STORE_LEVEL) await this.#startQueuesAndTiering()
    })
    await this.#phase('kill -9 of each broker', () => this.#rollingRestart(WORKING_TREE, 'kill'))
    const counts = await withTimeout((this.#queues as QueueLoad).finish(), 'the queues to drain', PHASE_MS_MAX)
    log(`queues: ${[...counts].map(([name, count]) => `${count} ${name}`).join(', ')}`)
  }

  /** Runs `action` under load, and then verifies all records since the start of the cluster. */
  async #phase(name: string, action: () => Promise<void>): Promise<void> {
    const { cluster, session, records, group, pipeline, directory, log } = this.#context
    await withTimeout(
      records.during(() => action().then(() => this.#untilProgress())),
      name,
      PHASE_MS_MAX
    )
    const count = await records.verify()
    await group.untilCaughtUp()
    if (this.#queues !== null) {
      await untilTiered(directory)
      this.#remoteSegments = await verifyBackup(storeUrl(directory), cluster.broker(1).release, this.#remoteSegments)
    }
    await verifyPipeline(session, pipeline)
    const commits = pipeline.acknowledged.length
    log(`${name}: verified ${count} records, ${commits} pipeline commits and ${this.#remoteSegments} remote segments`)
  }

  async #rollingRestart(to: Release, how: 'stop' | 'kill' = 'stop'): Promise<void> {
    const { cluster, session, release, level, log } = this.#context
    for (const broker of shuffled(session.random, cluster.brokers)) {
      await this.#untilProgress()
      if (broker.release === release) {
        const isRaised = await cluster.setLevel(level + 1)
        holds(
          !isRaised,
          'LEVEL',
          () => `metadata.version was raised while broker ${broker.nodeId} runs ${release.name}`
        )
      }
      log(`broker ${broker.nodeId} restarts with ${to.name}`)
      await broker.restartWith(to, how)
      await cluster.untilHealthy()
    }
  }

  /** Every client must make progress in every mix of releases. */
  async #untilProgress(): Promise<void> {
    const { records, group, pipeline } = this.#context
    const sinceMs = Date.now()
    await records.untilProgress()
    await group.untilCaughtUp()
    await eventually(async () => {
      await sleep(500)
      const hasCopied = pipeline.acknowledged.some(({ topic, atMs }) => topic === PLAIN && atMs > sinceMs)
      holds(hasCopied, 'NO_PROGRESS', () => `the pipeline commits nothing; last error: ${pipeline.lastError?.message}`)
      holds(this.#queues?.hasProgressed(sinceMs) ?? true, 'NO_PROGRESS', () => 'a share group completes no job')
    }, WAIT_MS_MAX)
  }

  async #startQueuesAndTiering(): Promise<void> {
    await enableTiering(this.#context.session)
    // Logs to a file, because errors are expected: a topic with one replica rejects jobs while its broker restarts.
    const log = (line: string): void => fs.appendFileSync(path.join(this.#context.directory, 'queues.log'), `${line}\n`)
    this.#queues = new QueueLoad({ ...this.#context, log, rate: JOBS_PER_SECOND, features: [] })
    await this.#queues.start([0, 1])
  }
}
