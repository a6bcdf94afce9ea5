// The broker's side of `advanceTime`: stores the skipped time, and runs the retention and expiry that become due.

import { type Clock, readWhole, replaceWhole, type TimeSkip } from '@streambus/base'
import { waitAtMost } from '@streambus/base/scheduling'
import { type Addresses, Broker, type BrokerOptions, CoordinatorError } from '@streambus/broker'
import { cleanupPausesOf, setCleanupPauses, shortenCleanupPauses } from './cleanup-pauses.ts'
import type { AgentContext } from './context.ts'

/**
 * The file in the first log directory that stores the skipped time, for a later `startBroker` on the same `dataDir`.
 */
const TIME_SKIPS_FILE = 'testkit-time-skips.json'
/** How long `expireCoordinatorState` waits for the coordinators' writes before it reports them as pending. */
const COORDINATOR_TIMEOUT_MS = 1_000

/** Offsets by `topic-partition`. */
export type EndOffsets = ReadonlyMap<string, number>
/** Describes unfinished work, for which the caller must poll again. Null when the work is complete. */
export type PendingWork = string | null

/** The time that `advanceTime` has skipped on one broker. */
export class SkippedTime {
  /** The broker's clock, extended with the list of time skips. */
  readonly clock: Clock
  readonly #skips: TimeSkip[] = []
  readonly #disk: BrokerOptions['disk']
  readonly #path: string

  constructor({ clock, disk, config }: BrokerOptions, initialSkips: readonly TimeSkip[]) {
    this.clock = {
      monotonicMs: () => clock.monotonicMs(),
      wallMs: () => clock.wallMs(),
      after: (delayMs, run) => clock.after(delayMs, run),
      ...(clock.nextTurn !== undefined && { nextTurn: run => clock.nextTurn?.(run) }),
      skips: this.#skips
    }
    this.#disk = disk
    this.#path = `${config.values['log.dirs'][0]}/${TIME_SKIPS_FILE}`
    if (disk.exists(this.#path)) this.add(JSON.parse(readWhole(disk, this.#path).toString()) as TimeSkip[])
    this.add(initialSkips)
  }

  add(skips: readonly TimeSkip[]): void {
    for (const skip of skips) if (skip.atMs > (this.#skips.at(-1)?.atMs ?? -1)) this.#skips.push(skip)
  }

  clear(): void {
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

  override async start(signal: AbortSignal | null = null): Promise<Addresses> {
    const addresses = await super.start(signal)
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
    /** Adds time skips, ignoring those that this broker already has. */
    addTimeSkips: async (skips: readonly TimeSkip[]) => time.add(skips),
    saveTimeSkips: async () => time.save(),
    forgetTimeSkips: async () => time.clear(),
    cleanupPauses: async () => cleanupPausesOf(context),
    shortenCleanupPauses: (durationMs: number) => shortenCleanupPauses(context, durationMs, time.clock.wallMs()),
    pauseCleanup(topics: readonly string[], durationMs: number) {
      const nowMs = time.clock.wallMs()
      return setCleanupPauses(context, nowMs, () => topics.map(topic => [topic, nowMs + durationMs]))
    },
    /** For each partition that this broker leads, the offset that its high watermark will reach without new writes. */
    async leaderEndOffsets(): Promise<EndOffsets> {
      const { partitions } = parts()
      const endOffsets = new Map<string, number>()
      for (const { topic, index } of partitions.offline()) endOffsets.set(`${topic}-${index}`, 0)
      for (const { replica, isUnderMinIsr } of partitions.leaderships()) {
        const end = isUnderMinIsr ? replica.highWatermark : replica.log.logEndOffset
        endOffsets.set(`${replica.topic}-${replica.index}`, end)
      }
      return endOffsets
    },
    /** Checks that `endOffsets` covers every partition with a leader, and that local ISR members have reached them. */
    checkReplicated: async (endOffsets: EndOffsets) => checkReplicated(context, endOffsets),
    expireCoordinatorState: () => expireCoordinatorState(context, time.clock),
    /** Runs retention, producer id expiry and compaction, and expires the delays and backoffs of share groups. */
    async expireLogs() {
      await parts().maintenance.catchUp()
      if (await parts().jobRetention.check()) await parts().maintenance.catchUp()
      parts().shares.catchUp()
    }
  }
}

function checkReplicated({ nodeId, parts }: AgentContext, endOffsets: EndOffsets): PendingWork {
  const { controller, partitions } = parts()
  for (const topic of controller.image.topics()) {
    for (const { index, leader, isr } of topic.partitions) {
      if (leader < 0) continue
      const name = `${topic.name}-${index}`
      const end = endOffsets.get(name)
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
  const pendingReason = `a coordinator on broker ${nodeId} cannot commit its records or a transaction's markers`
  try {
    const { coordinators, scheduler } = parts()
    const catchUp = coordinators.catchUp().then(() => scheduler.catchUp())
    return (await waitAtMost(clock, COORDINATOR_TIMEOUT_MS, catchUp, () => pendingReason)) ?? null
  } catch (error) {
    if (error instanceof CoordinatorError) return `broker ${nodeId}: ${error.message}`
    throw error
  }
}
