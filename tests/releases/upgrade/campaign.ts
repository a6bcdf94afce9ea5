// Takes five brokers from an earlier release to the working tree and back, one at a time and under load.
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { nodeClock } from '@streambus/base/node'
import { createClient } from '@streambus/client'
import type { TestCluster } from '@streambus/testkit'
import { eventually, withTimeout } from '../../../tools/wait.ts'
import { Pipeline, PLAIN } from '../../faults/disaster/pipeline.ts'
import type { Cleanup } from '../../faults/durability/cleanup.ts'
import { BROKER_SETTINGS } from '../../faults/queues/groups.ts'
import { BROKER_IDS, QueueLoad } from '../../faults/queues/load.ts'
import type { PartitionLedger } from '../../faults/safety/ledger.ts'
import type { Session } from '../../faults/safety/session.ts'
import { Random, shuffled } from '../../sim/kit/random.ts'
import { holds } from '../../sim/kit/violation.ts'
import { checkRunning } from '../../support/cluster.ts'
import { leaveDeletedTopic, verifyUndelete } from './deleted-topic.ts'
import { GroupLoad } from './group-load.ts'
import { OldQueue } from './old-queue.ts'
import { createPipelineTopics, enableTiering, untilTiered, verifyBackup, verifyPipeline } from './pipeline-load.ts'
import { RecordLoad, WAIT_MS_MAX } from './record-load.ts'
import { type Release, WORKING_TREE } from './release.ts'
import { Rollout, type Settings } from './rollout.ts'
import { Standby } from './standby.ts'

/** The first `metadata.version` with both queues and the object store. */
const STORE_LEVEL = 28
/** The first levels with job ids and schedules, with undelete, and with standby clusters. */
const [JOB_CONTROL_LEVEL, UNDELETE_LEVEL, STANDBY_LEVEL] = [29, 29, 31]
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
  const { release, directory, level, cleanup } = options
  fs.mkdirSync(path.join(directory, 'store'), { recursive: true })
  const settings = level < STORE_LEVEL ? { ...SETTINGS } : allSettings(directory)
  const rollout = await Rollout.start(BROKER_IDS.length, { release, settings, directory, cleanup })
  const { cluster } = rollout
  const random = new Random(options.seed)
  const connect = (clientId: string, bootstrap = cluster.bootstrap): Session => {
    const client = createClient({ bootstrap, clientId, requestTimeoutMs: 10_000 })
    cleanup.add(clientId, () => client.destroy())
    return { client, clock: nodeClock, random: random.fork(clientId) }
  }
  const session = connect('campaign')
  const records = new RecordLoad(connect('producers'))
  await withTimeout(Promise.all([records.create(), createPipelineTopics(session)]), 'the topics', WAIT_MS_MAX)
  const deleted =
    level < UNDELETE_LEVEL ? null : await withTimeout(leaveDeletedTopic(session), 'the deletion', WAIT_MS_MAX)
  const oldQueue = level < JOB_CONTROL_LEVEL ? null : await OldQueue.create(release, cluster.bootstrap)
  const standbyOptions = {
    ...options,
    primary: cluster.bootstrap,
    settings: { ...BROKER_SETTINGS, ...SETTINGS },
    connect
  }
  const standby = level < STANDBY_LEVEL ? null : await Standby.start(standbyOptions)
  const group = new GroupLoad([connect('reader-1'), connect('reader-2')], records.ledgersOf('three'))
  const pipeline = new Pipeline(connect('pipeline').client, random.fork('pipeline'), 0, PIPELINE_PAUSE_MS)
  const loads = { records, group, pipeline, deleted, oldQueue, standby }
  await new Campaign({ ...options, ...loads, rollout, cluster, settings, session }).run()
  for (const each of standby === null ? [cluster] : [cluster, standby.cluster]) {
    checkRunning(each)
    await each.kill()
  }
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
  readonly rollout: Rollout
  readonly cluster: TestCluster
  /** Changes apply to each broker at its next start. */
  readonly settings: Settings
  readonly session: Session
  readonly records: RecordLoad
  readonly group: GroupLoad
  readonly pipeline: Pipeline
  /** These three are null if the earlier release lacks the feature. */
  readonly deleted: PartitionLedger | null
  readonly oldQueue: OldQueue | null
  readonly standby: Standby | null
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
    const { rollout, settings, release, level, rollbacks, directory, log } = this.#context
    await this.#phase('first writes', async () => (level < STORE_LEVEL ? undefined : this.#startQueuesAndTiering()))
    for (let round = 0; round < rollbacks; round++) {
      await this.#phase('upgrade', () => this.#rollingRestart(WORKING_TREE))
      await this.#phase('rollback', () => this.#rollingRestart(release))
    }
    Object.assign(settings, allSettings(directory))
    await this.#phase('final upgrade', async () => {
      await this.#rollingRestart(WORKING_TREE)
      log(`metadata.version is ${(await rollout.finalize()) ?? level}`)
      if (level < STORE_LEVEL) await this.#startQueuesAndTiering()
    })
    await this.#phase('kill -9 of each broker', () => this.#rollingRestart(WORKING_TREE, 'kill'))
    const counts = await withTimeout((this.#queues as QueueLoad).finish(), 'the queues to drain', PHASE_MS_MAX)
    log(`queues: ${[...counts].map(([name, count]) => `${count} ${name}`).join(', ')}`)
    await withTimeout(this.#finish(), 'the final checks', PHASE_MS_MAX)
  }

  /** Stops the clients, undeletes the deleted topic, and promotes the standby. */
  async #finish(): Promise<void> {
    const { cluster, session, records, group, pipeline, deleted, oldQueue, standby, log } = this.#context
    // The pipeline then has no open transaction, which would delay the switch.
    await verifyPipeline(session, pipeline)
    await Promise.all([group.stop(), pipeline.stop()])
    if (deleted !== null) {
      await verifyUndelete(session, cluster.bootstrap, deleted)
      log(`undelete: verified ${deleted.committed().length} records, the settings and the group offset`)
    }
    if (standby !== null) {
      await standby.promote()
      await standby.untilCopied(deleted === null ? records.ledgers : [...records.ledgers, deleted])
      await verifyPipeline(standby.session, pipeline)
      await oldQueue?.verify(standby.cluster.bootstrap)
      log('switch: verified the records, the pipeline and the old queue on the promoted standby')
    }
    if (oldQueue !== null) log(`old queue: ${await oldQueue.finish((standby?.cluster ?? cluster).bootstrap)}`)
  }

  /** Runs `action` under load, and then verifies all records since the start of the cluster. */
  async #phase(name: string, action: () => Promise<void>): Promise<void> {
    const { rollout, cluster, session, records, group, pipeline, oldQueue, directory, log } = this.#context
    await withTimeout(
      records.during(async () => {
        await action()
        await this.#untilProgress()
        await this.#runStandbyWithEachRelease()
      }),
      name,
      PHASE_MS_MAX
    )
    const count = await records.verify()
    await group.untilCaughtUp()
    if (this.#queues !== null) {
      await untilTiered(directory)
      this.#remoteSegments = await verifyBackup(storeUrl(directory), rollout.releaseOf(1), this.#remoteSegments)
    }
    await verifyPipeline(session, pipeline)
    await oldQueue?.verify(cluster.bootstrap)
    const commits = pipeline.acknowledged.length
    log(`${name}: verified ${count} records, ${commits} pipeline commits and ${this.#remoteSegments} remote segments`)
  }

  async #rollingRestart(to: Release, how: 'stop' | 'kill' = 'stop'): Promise<void> {
    const { rollout, session, release, level, log } = this.#context
    for (const nodeId of shuffled(session.random, BROKER_IDS)) {
      await this.#untilProgress()
      if (rollout.releaseOf(nodeId) === release) {
        const isRaised = await rollout.setLevel(level + 1)
        holds(!isRaised, 'LEVEL', () => `metadata.version was raised while broker ${nodeId} runs ${release.name}`)
      }
      log(`broker ${nodeId} restarts with ${to.name}`)
      await rollout.restartWith(nodeId, to, how)
      await rollout.untilHealthy()
    }
  }

  /** The order is random, because the standby keeps the last release during the primary's next rolling restart. */
  async #runStandbyWithEachRelease(): Promise<void> {
    const { rollout, session, release, standby, log } = this.#context
    if (standby === null) return
    for (const next of shuffled(session.random, [release, WORKING_TREE])) {
      await standby.use(next)
      await this.#untilProgress()
      log(`a standby with ${next.name} copies a primary with ${rollout.releaseOf(1).name}`)
    }
  }

  /** Every client, and the standby, must make progress in every mix of releases. */
  async #untilProgress(): Promise<void> {
    const { records, group, pipeline, standby } = this.#context
    const sinceMs = Date.now()
    await records.untilProgress()
    await group.untilCaughtUp()
    await standby?.untilCopied(records.ledgers)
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
