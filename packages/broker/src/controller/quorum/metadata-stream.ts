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

/** Notifies the local controller when it becomes, or stops being, the active controller. */
export interface LeaderChangeListener {
  /** The controller may now propose records, because the MetadataFollower has all records of earlier terms. */
  onLeading(term: number): void
  /** Called when this broker has lost the quorum leadership. Another broker may already be the active controller. */
  onDeposed(): void
}

export interface MetadataStream {
  /**
   * Resolves when the records are committed as one batch and the local MetadataFollower has received them. Rejects with
   * ProposalRefused, for example on a broker that is not the quorum leader.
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
