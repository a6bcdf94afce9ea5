// Three brokers and a standby live through a company's year. Broker 1 and the standby are never restarted.
import assert from 'node:assert/strict'
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { createClient, LATEST, listOffsets, Producer, withClient } from '@streambus/client'
import type { TestCluster } from '@streambus/testkit'
import type { ClusterClient } from '@streambus/wire-client'
import { eventually, runningMs } from '../../../tools/wait.ts'
import type { Cleanup } from '../../faults/durability/cleanup.ts'
import { brokerOf, checkRunning, startCampaignCluster, untilHealthy } from '../../support/cluster.ts'
import { printed } from '../../support/printed.ts'
import { COPIED_TOPICS, Deployment, Ledger, partitionsOf, RETRY, SERVICES, useAllCoordinators } from './company.ts'
import { fileFigures, type Levels, prefixed, processFigures } from './levels.ts'
import { DAY_MS, MINUTE_MS, type TimeMachine } from './time-machine.ts'

const MOVES_PER_DAY = 2
/** The real time for the periodic tasks that a move has made due. */
const SETTLE_MS = 250
/** It comes before the judged days, because V8 compiles the periodic tasks during it, as in a real first month. */
const SLOW_DAY = 20
/**
 * Broker 3 loses its disk before the judged days, and again near their end. Its catch-up enlarges the Raft leader's
 * msgpackr buffer to as much as four times a Raft message of 1 MiB. In mid-year, that one step would look like growth.
 */
const replacementDays = (days: number): number[] => [25, Math.max(1, days - 10)]
const PERIOD_DAYS = { sample: 5, restart: 10, incident: 30 }
const OWN_DIRECTORIES = ['__consumer_offsets', '__transaction_state', '__cluster_metadata', '.history']
const DIRECTORIES = [...OWN_DIRECTORIES, ...COPIED_TOPICS]
/** A day of commits every 5 s writes about 30 MiB. */
const OFFSETS_KIB_MAX = 4_096
const BURST = { clients: 5_000, rssFactorMax: 1.3, releaseMs: 15 * MINUTE_MS, stepMs: 5_000 }

export interface YearOptions {
  readonly days: number
  /** The step of the clock on the one day on which periodic tasks run as often as in real time; 0: no such day. */
  readonly stepMs: number
  readonly hasBurst: boolean
  readonly directory: string
  readonly cleanup: Cleanup
  readonly time: TimeMachine
  readonly levels: Levels
}

export class Year {
  readonly #options: YearOptions
  readonly #ledger = new Ledger()
  #cluster!: TestCluster
  #standby!: TestCluster
  #client!: ClusterClient
  #deployment!: Deployment
  #day = 0

  constructor(options: YearOptions) {
    this.#options = options
  }

  /** Rejects if a record is lost or a broker exits. */
  async run(): Promise<void> {
    const { days, stepMs, hasBurst } = this.#options
    await this.#start()
    for (this.#day = 1; this.#day <= days; this.#day++) {
      await this.#deploy()
      await (stepMs > 0 && this.#day === Math.min(days, SLOW_DAY) ? this.#liveSlowly() : this.#live())
      if (replacementDays(days).includes(this.#day)) await this.#replaceBroker()
      if (this.#day % PERIOD_DAYS.sample === 0) await this.#sample()
      if (this.#day % PERIOD_DAYS.restart === 1) await this.#restartBrokers()
    }
    await this.#checkStandby()
    console.log(`${this.#ledger.verifiedCount} records verified`)
    if (hasBurst) await this.#burst()
  }

  async #start(): Promise<void> {
    const { directory, cleanup, time } = this.#options
    const start = (count: number, name: string, config: Record<string, string>): Promise<TestCluster> =>
      startCampaignCluster(count, { directory: path.join(directory, name), cleanup, config, process: time })
    const store = pathToFileURL(path.join(directory, 'store'))
    fs.mkdirSync(store)
    this.#cluster = await start(3, 'primary', { 'remote.storage.url': store.href, 'http.listener': '127.0.0.1:0' })
    this.#standby = await start(1, 'standby', {})
    const { bootstrap } = this.#cluster
    this.#client = createClient({ bootstrap, clientId: 'operator', retry: RETRY })
    cleanup.add('clients', async () => void (await Promise.all([this.#client.destroy(), this.#deployment?.stop()])))
    await Deployment.createTopics(this.#client)
    await useAllCoordinators(this.#client)
    await this.#deploy()
    // A standby keeps the topics that its primary deletes, so it does not copy the temporary ones.
    const mirror = ['dr', '--standby', '--from', bootstrap, '--topics', COPIED_TOPICS.join()]
    await printed(['mirror', 'create', ...mirror, '-b', this.#standby.bootstrap])
  }

  async #deploy(): Promise<void> {
    await this.#deployment?.stop()
    this.#deployment = await Deployment.start(this.#cluster.bootstrap, this.#ledger, this.#options.time)
  }

  async #live(): Promise<void> {
    for (let move = 0; move < MOVES_PER_DAY; move++) {
      await this.#work()
      await this.#deployment.changeSetting(this.#day * MOVES_PER_DAY + move)
      await this.#options.time.move(DAY_MS / MOVES_PER_DAY)
      await sleep(SETTLE_MS)
    }
  }

  /** The services commit at each step. A failover must not have to replay that day. */
  async #liveSlowly(): Promise<void> {
    const { time, stepMs, directory, levels } = this.#options
    const samples: Record<string, number>[] = []
    for (let endMs = Date.now() + DAY_MS, workMs = 0; Date.now() < endMs; await time.move(stepMs)) {
      await this.#deployment.commit(SERVICES)
      if (Date.now() < workMs) continue
      workMs = Date.now() + 30 * MINUTE_MS
      await this.#work()
      samples.push(await processFigures(time, brokerOf(this.#cluster, 1)))
    }
    for (const name of ['heap, MiB', 'buffers, MiB']) {
      // A Raft snapshot may release leaked buffers, so the maximum counts.
      const [middle = 0, ...later] = samples.slice(samples.length >> 1).map(figures => figures[name] as number)
      levels.checkGrowth(`second half of that day: ${name}`, middle, Math.max(...later))
    }
    const kib = fileFigures(path.join(directory, 'primary/1'), DIRECTORIES)['__consumer_offsets size, KiB'] as number
    levels.check('__consumer_offsets after a day of commits', kib <= OFFSETS_KIB_MAX, `${Math.round(kib)} KiB`)
  }

  async #work(): Promise<void> {
    const isSearchStuck = this.#day % PERIOD_DAYS.incident >= PERIOD_DAYS.incident - 2
    await this.#deployment.work(brokerOf(this.#cluster, 1).httpUrl, { isSearchStuck })
    for (const cluster of [this.#cluster, this.#standby]) checkRunning(cluster)
  }

  async #sample(): Promise<void> {
    const { time, levels, directory } = this.#options
    const broker = brokerOf(this.#cluster, 1)
    const cpuMs = async (): Promise<number> => (await time.measure(broker.pid ?? 0, { collects: false })).cpuMs
    await sleep(1_000)
    const startMs = await cpuMs()
    await sleep(1_000)
    const figures = { 'idle CPU, ms/s': (await cpuMs()) - startMs, ...(await processFigures(time, broker)) }
    levels.add(this.#day, {
      ...figures,
      ...fileFigures(path.join(directory, 'primary/1'), DIRECTORIES),
      ...prefixed('store:', fileFigures(path.join(directory, 'store'), [])),
      ...prefixed('standby:', await processFigures(time, brokerOf(this.#standby, 1))),
      ...prefixed('standby:', fileFigures(path.join(directory, 'standby/1'), OWN_DIRECTORIES))
    })
    console.log(
      `day ${this.#day}: ${Object.entries(figures)
        .map(([name, value]) => `${name} ${value.toFixed(1)}`)
        .join('; ')}`
    )
  }

  /** Restarts broker 2 gracefully, and kills broker 3. A failover ends when all partitions and groups take writes. */
  async #restartBrokers(): Promise<void> {
    const timed = async (work: () => Promise<unknown>): Promise<number> => {
      const startMs = runningMs()
      await work()
      return runningMs() - startMs
    }
    const [restarted, killed] = [brokerOf(this.#cluster, 2), brokerOf(this.#cluster, 3)]
    const restoreLeaders = async (): Promise<void> => {
      await untilHealthy(this.#client)
      await printed(['cluster', 'elect', '-b', this.#cluster.bootstrap])
      await this.#deployment.order(SERVICES)
    }
    await restarted.stop()
    const restartMs = await timed(() => restarted.start())
    await restoreLeaders()
    await killed.kill()
    const failoverMs = await timed(() => this.#deployment.order(SERVICES))
    const recoveryMs = await timed(() => killed.start())
    await restoreLeaders()
    await this.#deployment.checkOffsets()
    this.#options.levels.add(this.#day, {
      'restart, ms': restartMs,
      'failover, ms': failoverMs,
      'restart after a kill, ms': recoveryMs
    })
  }

  async #replaceBroker(): Promise<void> {
    const broker = brokerOf(this.#cluster, 3)
    await broker.kill()
    fs.rmSync(path.join(this.#options.directory, 'primary/3'), { recursive: true })
    await broker.start()
    await untilHealthy(this.#client)
  }

  async #checkStandby(): Promise<void> {
    const request = { partitions: partitionsOf('orders'), timestampMs: LATEST }
    const ends = await listOffsets(this.#client, 'orders', request)
    await withClient({ bootstrap: this.#standby.bootstrap, clientId: 'operator', retry: RETRY }, standby =>
      eventually(async () => assert.deepEqual(await listOffsets(standby, 'orders', request), ends), RETRY.totalMs)
    )
  }

  /** Many clients connect at once, write a record and leave. The broker then has a while to release their memory. */
  async #burst(): Promise<void> {
    const { time, levels } = this.#options
    const { bootstrap, pid = 0 } = brokerOf(this.#cluster, 1)
    const rssMib = async (): Promise<number> => Math.round((await time.measure(pid, { collects: false })).rss / 2 ** 20)
    const beforeMib = await rssMib()
    const clients = Array.from({ length: BURST.clients }, (_, index) =>
      createClient({ bootstrap, clientId: `burst-${index}`, retry: RETRY })
    )
    const waiting = clients.values()
    const connect = async (): Promise<void> => {
      for (const client of waiting) {
        const producer = await Producer.open(client, { topic: 'requests', lingerMs: 0 })
        producer.append(null, Buffer.alloc(1_000))
        await producer.flush()
      }
    }
    await Promise.all(Array.from({ length: 200 }, connect))
    const peakMib = await rssMib()
    await Promise.all(clients.map(client => client.destroy()))
    for (let ms = 0; ms < BURST.releaseMs; ms += BURST.stepMs) {
      await time.move(BURST.stepMs)
      await sleep(SETTLE_MS)
    }
    const afterMib = await rssMib()
    const detail = `${beforeMib}, ${peakMib}, then ${afterMib} MiB`
    levels.check('RSS around a burst of clients', afterMib <= beforeMib * BURST.rssFactorMax, detail)
  }
}
