// The passes of the service benchmark. Each interleaves its runs on all systems and records their figures.
import { execFileSync } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { createTopic, deleteTopic, LATEST, listOffsets, withClient } from '@streambus/client'
import { quantile } from '../../tools/quantile.ts'
import { type Figures, record } from '../figures.ts'
import { BARE, KAFKA } from '../kafka/aims.ts'
import { countRun, describeStalls, undisturbed } from '../stalls.ts'
import { formatCauses, recordEvents } from './causes.ts'
import type { Client, Meter, Result, Shape } from './client.ts'
import { countingMeter, cpuMeter, peakResidentMb, wireMeter } from './meters.ts'
import type { System } from './systems.ts'
import { figureName, IDLE_SHAPE, PEAK_MEMORY, shapeOf } from './targets.ts'

export interface Plan {
  readonly shapes: readonly Shape[]
  readonly seconds: number
  readonly repeats: number
  readonly warmUpSeconds: number
  /** The length of a run that must include a checkpoint. */
  readonly longSeconds: number
}

type Pair = readonly [System, Client]

const WARM_UP_SHAPE = shapeOf('30x2000')
/** The floor has little code to compile, so its warm-up is shorter. */
const FLOOR_WARM_UP_SECONDS_MAX = 16
const SETUP = { clientId: 'bench', retry: { totalMs: 120_000, pauseMs: 100, pauseMsMax: 1000 } }
/** Followers create their replicas after the leaders respond. */
const SETTLE_MS_PER_PARTITION = 5

export class Passes {
  readonly figures: Figures = new Map()
  failures = 0
  readonly #plan: Plan
  readonly #systems: readonly System[]
  readonly #clients: readonly Client[]
  /** Unique, because an interrupted run leaves its topics in Kafka. */
  readonly #prefix = `services-${Date.now().toString(36)}`
  readonly #topics = new Map<System, Set<string>>()
  #isClosed = false

  constructor(plan: Plan, systems: readonly System[], clients: readonly Client[]) {
    this.#plan = plan
    this.#systems = systems
    this.#clients = clients
  }

  /** Creates all topics first, so that every shape runs beside the same idle partitions. */
  async warmUp(): Promise<void> {
    const { shapes, warmUpSeconds } = this.#plan
    for (const { partitions } of shapes) {
      for (const system of this.#systems) await this.#topicOn(system, partitions)
    }
    if (warmUpSeconds === 0) return
    for (const [system, client] of this.#pairs()) {
      const total = system.name === BARE ? Math.min(warmUpSeconds, FLOOR_WARM_UP_SECONDS_MAX) : warmUpSeconds
      const seconds = Math.ceil(total / Math.max(1, this.#clients.length))
      console.error(`warming up ${system.name} with ${client.name} for ${seconds} s`)
      await this.#run([system, client], WARM_UP_SHAPE, cpuMeter(system), seconds)
    }
  }

  async timing(): Promise<void> {
    for (const shape of this.#plan.shapes) {
      for (let repeat = 0; repeat < this.#plan.repeats; repeat++) {
        for (const pair of this.#pairs()) {
          const run = await undisturbed(() => this.#run(pair, shape, cpuMeter(pair[0])))
          const { latenciesMs = [], perRecord = {} } = run.result ?? {}
          countRun(this.figures, pair[0].name, run)
          console.error(`${figureName(pair[1].name, shape, pair[0].name)}: ${describeStalls(run)}`)
          this.#record(pair, shape, 'ms', { p50: quantile(latenciesMs, 0.5), p99: quantile(latenciesMs, 0.99) })
          this.#record(pair, shape, 'per record', { 'CPU µs': Number.NaN, ...perRecord })
        }
      }
    }
    for (const { name: system, pids } of this.#systems) {
      const peaks = pids.length === 0 ? [Number.NaN] : pids.map(peakResidentMb)
      for (const [index, peak] of peaks.entries()) {
        record(this.figures, { name: `peak RSS of broker ${index + 1}`, system, unit: 'MB' }, peak)
      }
      record(this.figures, { name: PEAK_MEMORY, system, unit: 'MB' }, Math.max(...peaks))
    }
  }

  /** Prints a table for each run. The probe knows only the files of StreamBus. */
  async causes(): Promise<void> {
    for (const shape of this.#plan.shapes) {
      for (const [system, client] of this.#pairs().filter(([{ name }]) => name !== KAFKA && name !== BARE)) {
        const stop = await recordEvents(system)
        const result = await this.#run([system, client], shape, cpuMeter(system), this.#plan.longSeconds)
        const events = await stop()
        const title = figureName(client.name, shape, system.name)
        if (result !== null) console.log(`\n${formatCauses(title, result, events)}`)
      }
    }
  }

  async counts(): Promise<void> {
    for (const shape of this.#plan.shapes) {
      for (const pair of this.#pairs()) {
        const result = await this.#run(pair, shape, countingMeter(pair[0]))
        this.#record(pair, shape, 'per record', result?.perRecord ?? {})
      }
    }
  }

  /** Replication does not change the consumer's traffic, so the topic has one replica. */
  async wire(): Promise<void> {
    for (const pair of this.#pairs().filter(([{ name }, client]) => name !== BARE && client.name === 'java')) {
      await this.#topicOn(pair[0], IDLE_SHAPE.partitions, 1)
      const result = await this.#run(pair, IDLE_SHAPE, wireMeter)
      this.#record(pair, IDLE_SHAPE, 'per record', { 'consumer bytes': Number.NaN, ...result?.perRecord })
    }
  }

  /** Stops the clients and deletes the topics in Kafka. The other systems' data is discarded with them. */
  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.all(this.#clients.map(client => client.close()))
    for (const [{ name, bootstrap }, topics] of this.#topics) {
      if (name !== KAFKA) continue
      for (const topic of topics) await withClient({ ...SETUP, bootstrap }, cluster => deleteTopic(cluster, topic))
    }
  }

  #pairs(): Pair[] {
    return this.#clients.flatMap(client => this.#systems.map(system => [system, client] as const))
  }

  /** A failed run returns null and does not stop the others. */
  async #run([system, client]: Pair, shape: Shape, meter: Meter, seconds = this.#plan.seconds): Promise<Result | null> {
    try {
      const topic = await this.#topicOn(system, shape.partitions)
      if (this.#isClosed) throw new Error('interrupted')
      const result = await client.run({ ...shape, seconds, bootstrap: system.bootstrap, topic }, meter)
      // Kafka does not fsync, so the kernel would write its records during the run of another system.
      if (system.name === KAFKA) execFileSync('sync')
      return result
    } catch (error) {
      if (this.#isClosed) throw error
      this.failures++
      console.error(`FAILED ${figureName(client.name, shape, system.name)}: ${(error as Error).message}`)
      return null
    }
  }

  #record([system, client]: Pair, shape: Shape, unit: string, values: Result['perRecord']): void {
    for (const [quantity, value] of Object.entries(values)) {
      record(this.figures, { name: figureName(client.name, shape, quantity), system: system.name, unit }, value)
    }
    const line = Object.entries(values).map(([quantity, value]) => `${quantity} ${value.toFixed(2)}`)
    console.error(`${figureName(client.name, shape, system.name)}: ${line.join(', ').replaceAll('NaN', 'unknown')}`)
  }

  /** Creates the topic on first use. */
  async #topicOn(system: System, partitions: number, replicationFactor = 3): Promise<string> {
    const name = `${this.#prefix}-${partitions}`
    const created = this.#topics.get(system) ?? new Set()
    if (system.name === BARE || created.has(name)) return name
    await withClient({ ...SETUP, bootstrap: system.bootstrap }, async cluster => {
      await createTopic(cluster, { name, partitions, replicationFactor })
      this.#topics.set(system, created.add(name))
      const all = Array.from({ length: partitions }, (_, partition) => partition)
      await listOffsets(cluster, name, { partitions: all, timestampMs: LATEST })
    })
    await sleep(partitions * SETTLE_MS_PER_PARTITION)
    return name
  }
}
