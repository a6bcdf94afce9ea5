// Reports to the controller when this broker's disk is full, so that its leaderships move, and when it recovers.
import type { Clock } from '@streambus/base'

/** The backoff after a report that had no effect. */
const RETRY_MS = 1_000

/** The brokers' disk-full flags in the metadata. */
export interface ClusterDisks {
  isFull(brokerId: number): boolean
  /** Reports this broker's state. Never rejects. */
  report(isFull: boolean): Promise<void>
}

export interface DiskFullReporterOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly nodeId: number
  readonly partitions: { readonly isOutOfSpace: boolean }
  readonly cluster: ClusterDisks
}

/**
 * Compares the local state with the metadata on each tick, because a restart or a failover may lose a single report.
 */
export class DiskFullReporter {
  readonly #options: DiskFullReporterOptions
  #nextReportMs = 0

  constructor(options: DiskFullReporterOptions) {
    this.#options = options
  }

  /** Called a few times a second. */
  tick(): void {
    const { clock, nodeId, partitions, cluster } = this.#options
    const isFull = partitions.isOutOfSpace
    if (cluster.isFull(nodeId) === isFull || clock.monotonicMs() < this.#nextReportMs) return
    this.#nextReportMs = Number.POSITIVE_INFINITY
    void cluster.report(isFull).then(() => {
      // The report is in the metadata by now, or it was lost.
      this.#nextReportMs = cluster.isFull(nodeId) === isFull ? 0 : clock.monotonicMs() + RETRY_MS
    })
  }
}
