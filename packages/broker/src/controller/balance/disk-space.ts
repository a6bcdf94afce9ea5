// Decides how many bytes the replica balancer may still copy to each broker, and which running moves no longer fit.
import type { Clock } from '@streambus/base'
import type { BalanceMove } from '../../metadata/balance-state.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { SpareSpace } from '../../replica/log-dirs/space-watch.ts'
import { isAvailable } from '../cluster-commands.ts'
import { type BalanceTask, partitionOf, type Sizes } from './survey.ts'

/** How long a broker gets no replicas after an unexpected full disk, in intervals. It doubles with each repetition. */
const HOLD_INTERVALS = { first: 300, max: 86_400 }

/** Requests a broker's space; see SpareSpaceReader. */
export type SpaceSource = (brokerId: number) => Promise<SpareSpace | 'unsupported' | null>

/** The reported space by broker id. A broker whose space is unknown has no entry. */
export type SpaceReports = ReadonlyMap<number, SpareSpace>

/** The bytes that further moves may copy to a broker. Undefined if that is unknown. */
export type SpareBytes = (nodeId: number) => number | undefined

/** A broker of an earlier release cannot report its space. It gets replicas until its disk is full. */
const UNLIMITED: SpareSpace = { untilWarningBytes: Infinity, untilRejectionBytes: Infinity }

export async function readSpace(
  image: MetadataImage,
  source: SpaceSource,
  nodeIds: Iterable<number>
): Promise<SpaceReports> {
  const reports = new Map<number, SpareSpace>()
  const requests = [...new Set(nodeIds)].map(async nodeId => {
    const space = isAvailable(image, nodeId) ? await source(nodeId) : null
    if (space !== null) reports.set(nodeId, space === 'unsupported' ? UNLIMITED : space)
  })
  await Promise.all(requests)
  return reports
}

/** The bytes that each new replica of a move still lacks, by broker id. Undefined if the leader's size is unknown. */
export function bytesToCopy(image: MetadataImage, move: BalanceMove, sizeOf: Sizes): Map<number, number | undefined> {
  const { isr = [] } = partitionOf(image, move) ?? {}
  const sizeBytes = sizeOf(move)
  const missingBytes = (nodeId: number): number | undefined =>
    sizeBytes === undefined ? undefined : Math.max(0, sizeBytes - (sizeOf(move, nodeId) ?? 0))
  return new Map(move.replicas.filter(id => !isr.includes(id)).map(id => [id, missingBytes(id)]))
}

/** The brokers' space, less what the running moves have yet to copy. */
export class SpaceBudget {
  /** The running moves that would fill a disk before they complete. */
  readonly oversized = new Set<BalanceMove>()
  readonly #reports: SpaceReports
  /** NaN if the size of a running move is unknown. */
  readonly #reservedBytes = new Map<number, number>()

  constructor(image: MetadataImage, reports: SpaceReports, running: readonly BalanceMove[], sizeOf: Sizes) {
    this.#reports = reports
    for (const move of running) {
      const { adding = [] } = partitionOf(image, move) ?? {}
      for (const [nodeId, bytes = Number.NaN] of bytesToCopy(image, move, sizeOf)) {
        if (!adding.includes(nodeId)) continue
        const reservedBytes = (this.#reservedBytes.get(nodeId) ?? 0) + bytes
        this.#reservedBytes.set(nodeId, reservedBytes)
        if (bytes > 0 && reservedBytes > (reports.get(nodeId)?.untilRejectionBytes ?? Infinity))
          this.oversized.add(move)
      }
    }
  }

  /** A round causes no warning about low space. A drain may, because an operator has requested it. */
  spareBytes(nodeId: number, task: BalanceTask | null): number | undefined {
    const space = this.#reports.get(nodeId)
    const reportedBytes = task === 'drain' ? space?.untilRejectionBytes : space?.untilWarningBytes
    const bytes = (reportedBytes ?? Number.NaN) - (this.#reservedBytes.get(nodeId) ?? 0)
    return Number.isNaN(bytes) ? undefined : Math.max(0, bytes)
  }

  /** Whether the broker reports free space. If its disk is full all the same, its reports cannot be trusted. */
  claimsSpace(nodeId: number): boolean {
    return (this.#reports.get(nodeId)?.untilRejectionBytes ?? 0) > 0
  }
}

interface Hold {
  readonly brokerEpoch: number | undefined
  readonly intervals: number
  readonly endMs: number
}

/**
 * The brokers whose disk a move has filled although they reported free space, as under a disk quota. No report shows
 * when that changes, and each attempt makes the broker reject writes. So the next one waits long, or for a restart.
 */
export class SpaceHolds {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #image: MetadataImage
  readonly #holds = new Map<number, Hold>()

  constructor(clock: Pick<Clock, 'monotonicMs'>, image: MetadataImage) {
    this.#clock = clock
    this.#image = image
  }

  isHeld(nodeId: number): boolean {
    return this.#clock.monotonicMs() < (this.#holdOf(nodeId)?.endMs ?? Number.NEGATIVE_INFINITY)
  }

  add(nodeId: number, intervalMs: number): void {
    if (this.isHeld(nodeId)) return
    const previous = this.#holdOf(nodeId)
    const intervals = previous ? Math.min(2 * previous.intervals, HOLD_INTERVALS.max) : HOLD_INTERVALS.first
    const endMs = this.#clock.monotonicMs() + intervals * intervalMs
    this.#holds.set(nodeId, { brokerEpoch: this.#image.brokers.get(nodeId)?.epoch, intervals, endMs })
  }

  #holdOf(nodeId: number): Hold | undefined {
    const hold = this.#holds.get(nodeId)
    return hold?.brokerEpoch === this.#image.brokers.get(nodeId)?.epoch ? hold : undefined
  }
}
