// Follows the copy of `__transaction_state`: which transactional ids there are, and which commits lack markers.
import { forEachRecord, readRecordCount } from '@streambus/protocol/records'
import { decodeTransactionRecord } from '@streambus/protocol/transaction-records'
import { TRANSACTIONS_TOPIC } from '../cut-protocol.ts'
import { type CopiedPartition, LogsCopy } from './copy-logs.ts'

/** Kafka's number of the state. */
const PREPARE_COMMIT = 2

interface State {
  /** Offset of the id's latest record. */
  readonly offset: number
  readonly status: number | null
}

export class TransactionStates {
  readonly #copy: LogsCopy
  readonly #byPartition = new Map<CopiedPartition, Map<string, State>>()

  constructor(copy: LogsCopy) {
    this.#copy = copy
  }

  /** Returns a test of whether all commits that are in progress now have completed, as of a later `read`. */
  pendingCommits(): () => boolean {
    const pending = [...this.#byPartition.values()].flatMap(states =>
      [...states].filter(([, { status }]) => status === PREPARE_COMMIT).map(([id, state]) => ({ states, id, state }))
    )
    return () => pending.every(({ states, id, state }) => states.get(id) !== state)
  }

  idsIn(partition: CopiedPartition): string[] {
    return [...(this.#byPartition.get(partition) ?? [])].filter(([, { status }]) => status !== null).map(([id]) => id)
  }

  /** Reads what the copy has gained. */
  read(): void {
    for (const partition of this.#copy.partitions.filter(({ topic }) => topic === TRANSACTIONS_TOPIC)) {
      const states = this.#byPartition.get(partition) ?? new Map<string, State>()
      this.#byPartition.set(partition, states)
      for (const { bytes } of partition.mirror.newBatches()) {
        if (readRecordCount(bytes, 0) === 0) continue
        forEachRecord(bytes, {}, ({ key, value, offset }) => {
          const record = key === null ? null : decodeTransactionRecord(key, value)
          // A compacted segment is read again.
          if (record === null || offset <= (states.get(record.transactionalId)?.offset ?? -1)) return
          states.set(record.transactionalId, { offset, status: record.value?.transactionStatus ?? null })
        })
      }
    }
  }
}
