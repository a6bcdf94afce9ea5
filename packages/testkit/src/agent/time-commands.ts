// The broker's side of `advanceTime`: keeps the time skips, and runs the work that they have made due.
import { type Clock, readWhole, replaceWhole, type TimeSkip } from '@streambus/base'
import { type Addresses, Broker, type BrokerOptions, CoordinatorError } from '@streambus/broker'
import type { AgentContext } from './context.ts'

/** In the first log directory, for a new `startBroker` on the same `dataDir`. */
const FILE = 'testkit-time-skips.json'
/** After this time, `expireCoordinatorState` reports what it is waiting for. */
const MARKERS_MS_MAX = 1_000

/** Offsets by `topic-partition`. */
export type EndOffsets = ReadonlyMap<string, number>
/** Describes unfinished work, for which the caller must poll again. Null when the work is complete. */
export type PendingWork = string | null

/** The time that `advanceTime` has skipped on one broker. */
export class SkippedTime {
  /** The broker's clock with the skips. */
  readonly clock: Clock
  readonly #skips: TimeSkip[] = []
  readonly #disk: BrokerOptions['disk']
  readonly #path: string

  constructor({ clock, disk, config }: BrokerOptions, known: readonly TimeSkip[]) {
    this.clock = {
      monotonicMs: () => clock.monotonicMs(),
      wallMs: () => clock.wallMs(),
      after: (delayMs, run) => clock.after(delayMs, run),
      ...(clock.nextTurn !== undefined && { nextTurn: run => clock.nextTurn?.(run) }),
      skips: this.#skips
    }
    this.#disk = disk
    this.#path = `${config.values['log.dirs'][0]}/${FILE}`
    if (disk.exists(this.#path)) this.add(JSON.parse(readWhole(disk, this.#path).toString()) as TimeSkip[])
    this.add(known)
  }

  add(skips: readonly TimeSkip[]): void {
    for (const skip of skips) if (skip.atMs > (this.#skips.at(-1)?.atMs ?? -1)) this.#skips.push(skip)
  }

  forget(): void {
    if (this.#skips.length === 0) return
    this.#skips.length = 0
    this.save()
  }

  save(): void {
    replaceWhole(this.#disk, this.#path, Buffer.from(JSON.stringify(this.#skips)))
  }
}

/** A broker that, on startup, applies retention and compaction for the time that was skipped while it was down. */
export class CatchingUpBroker extends Broker {
  readonly #time: SkippedTime

  constructor(options: BrokerOptions, time: SkippedTime) {
    super({ ...options, clock: time.clock })
    this.#time = time
  }

  override async start(cancelled: AbortSignal | null = null): Promise<Addresses> {
    const addresses = await super.start(cancelled)
    if (this.#time.clock.skips?.length) {
      this.#time.save()
      await this.parts?.maintenance.catchUp()
    }
    return addresses
  }
}

export function timeCommands(context: AgentContext, time: SkippedTime) {
  const { parts } = context
  return {
    /** Skips that are known already are ignored. */
    addTimeSkips: async (skips: readonly TimeSkip[]) => time.add(skips),
    saveTimeSkips: async () => time.save(),
    forgetTimeSkips: async () => time.forget(),
    /** For the partitions led here: the offset that the high watermark will reach without further writes. */
    async leaderEndOffsets(): Promise<EndOffsets> {
      const { partitions } = parts()
      const ends = new Map<string, number>()
      for (const { topic, index } of partitions.offline()) ends.set(`${topic}-${index}`, 0)
      for (const { replica, isUnderMinIsr } of partitions.leaderships()) {
        const end = isUnderMinIsr ? replica.highWatermark : replica.log.logEndOffset
        ends.set(`${replica.topic}-${replica.index}`, end)
      }
      return ends
    },
    /** Whether every leader is listed in `ends`, and this broker's in-sync replicas have reached those offsets. */
    checkReplicated: async (ends: EndOffsets) => checkReplicated(context, ends),
    expireCoordinatorState: () => expireCoordinatorState(context, time.clock),
    /** Retention, producer id expiry, compaction, and the delays and backoff of share groups. */
    async expireLogs() {
      await parts().maintenance.catchUp()
      parts().shares.catchUp()
    }
  }
}

function checkReplicated({ nodeId, parts }: AgentContext, ends: EndOffsets): PendingWork {
  const { controller, partitions } = parts()
  for (const topic of controller.image.topics()) {
    for (const { index, leader, isr } of topic.partitions) {
      if (leader < 0) continue
      const name = `${topic.name}-${index}`
      const end = ends.get(name)
      if (end === undefined) return `broker ${leader}, the leader of ${name}, is not serving it`
      const replica = isr.includes(nodeId) ? partitions.find(topic.name, index) : undefined
      if (replica !== undefined && replica.highWatermark < end) {
        return `the high watermark of ${name} on broker ${nodeId} is ${replica.highWatermark}, not ${end}`
      }
    }
  }
  return null
}

async function expireCoordinatorState({ nodeId, parts }: AgentContext, clock: Clock): Promise<PendingWork> {
  const late = Promise.withResolvers<PendingWork>()
  const pending = `a coordinator on broker ${nodeId} cannot commit its records or a transaction's markers`
  const timer = clock.after(MARKERS_MS_MAX, () => late.resolve(pending))
  try {
    return (await Promise.race([parts().coordinators.catchUp(), late.promise])) ?? null
  } catch (error) {
    if (error instanceof CoordinatorError) return `broker ${nodeId}: ${error.message}`
    throw error
  } finally {
    timer.cancel()
  }
}
