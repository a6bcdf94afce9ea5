// The agreed log of the cluster's metadata, as brokers see it: a stream to follow, and a way to add to it.
import type { MetadataRecord } from '../metadata/records.ts'

/** Records that were committed together. Indexes rise, not always by one. */
export interface MetadataBatch {
  readonly index: number
  readonly records: Iterable<MetadataRecord>
}

/** Every broker follows the stream, and sees nothing before it is committed. */
export interface MetadataFollower {
  /** In the order of the log, each batch once. */
  onCommitted(batch: MetadataBatch): void
  /** Everything begins anew: these records make up the whole state at `index`. */
  onSnapshot(batch: MetadataBatch): void
  /** The records that make up the whole state as it is now. */
  records(): Iterable<MetadataRecord>
}

/** The controller, which is active on one broker at a time. */
export interface MetadataDecider {
  /** It may propose from now on: the follower has everything that was committed in earlier terms. */
  onLeading(term: number): void
  /** Another broker may have decided something since. */
  onDeposed(): void
}

export interface MetadataStream {
  /**
   * Resolves when the records are committed, together, and the follower has them. Rejects with ProposalRefused; only on
   * the broker that leads it does not.
   */
  propose(records: readonly MetadataRecord[]): Promise<void>
}

/**
 * `NOT_CONTROLLER`: another broker decides, or nobody; what was proposed may still be committed when this broker was
 * deposed meanwhile. `KAFKA_STORAGE_ERROR`: there is no room for the records; nothing has changed.
 * `UNSUPPORTED_VERSION`: the cluster's protocol version, or the active controller, is too old; nothing has changed.
 */
export class ProposalRefused extends Error {
  override readonly name = 'ProposalRefused'
  readonly errorName: 'NOT_CONTROLLER' | 'KAFKA_STORAGE_ERROR' | 'UNSUPPORTED_VERSION'

  constructor(errorName: ProposalRefused['errorName'], message: string) {
    super(message)
    this.errorName = errorName
  }
}
