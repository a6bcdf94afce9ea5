// The interfaces for following the replicated metadata log and for proposing records to it.
import type { MetadataRecord } from '../../metadata/records.ts'

/** Records that were committed together. Indexes increase, but may have gaps. */
export interface MetadataBatch {
  readonly index: number
  readonly records: Iterable<MetadataRecord>
}

/** Receives the committed records of the metadata log, on every broker. */
export interface MetadataFollower {
  /** Called once per batch, in log order. */
  onCommitted(batch: MetadataBatch): void
  /** Replaces the whole state with the one at `index`. */
  onSnapshot(batch: MetadataBatch): void
  /** The records of the complete current state. */
  records(): Iterable<MetadataRecord>
}

/** The controller, which is active on one broker at a time. */
export interface LeaderChangeListener {
  /** The controller may now propose: the follower has all records committed in earlier terms. */
  onLeading(term: number): void
  /** Another broker may be the active controller by now. */
  onDeposed(): void
}

export interface MetadataStream {
  /**
   * Resolves when the records are committed as one batch and the follower has them. Rejects with ProposalRefused, for
   * example on a broker that is not the leader.
   */
  propose(records: readonly MetadataRecord[]): Promise<void>
}

/**
 * `NOT_CONTROLLER`: this broker is not the active controller; if it was deposed during the proposal, the records may
 * still be committed. `KAFKA_STORAGE_ERROR`: there is no space for the records; nothing has changed.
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
