// What a replica reports about its log when the controller compares the replicas' logs to elect a leader.

/**
 * What a broker knows about its log of a partition.
 *
 * - `verified`: it has every record that it has ever confirmed.
 * - `intact`: no loss was detected, but a lost tail could have gone unnoticed.
 * - `damaged`: records are missing or corrupt; the others can be served.
 * - `unreadable`: it is missing, or too corrupt to be served.
 * - `offline`: its log directory is unavailable, so its content is unknown.
 */
export type LogCondition = 'verified' | 'intact' | 'damaged' | 'unreadable' | 'offline'

export interface LogReport {
  readonly condition: LogCondition
  /** Set for an `offline` log whose log directory is missing, and not merely unmounted. */
  readonly isDirectoryLost?: boolean | undefined
  /** The leader epoch of the last batch, or −1 if there is no batch. */
  readonly lastEpoch: number
  /** For an empty log, an upper bound on the leader epoch of its last deleted batch. Undefined if unknown. */
  readonly deletedEpoch?: number | undefined
  /** Undefined if the broker's release does not report the log start, or the log is unreadable. */
  readonly logStartOffset?: number | undefined
  readonly endOffset: number
  readonly highWatermark: number
  /** The latest leader epochs with their start offsets, ascending. */
  readonly epochs: readonly (readonly [epoch: number, startOffset: number])[]
}
