// The mirror must report the records that the source deleted before they were copied, and no others.
import { readRecords } from '@streambus/protocol/records'
import type { PartitionLedger } from '../../../../../faults/safety/ledger.ts'
import type { SimCluster } from '../../../sim-cluster.ts'
import { batchesOf, leaderOf } from './logs.ts'

interface Roles {
  readonly secondary: SimCluster
  readonly isMirroring: boolean
}

interface Deletion {
  readonly ledger: PartitionLedger
  readonly fromOffset: number
  readonly offset: number
  readonly copyId: string
}

export class MissedRecords {
  readonly #model: Roles
  /** The deletions that the copy has not reached yet. */
  readonly #pending = new Set<Deletion>()
  /** The topics in which a deletion has gone beyond the committed end of the copy. */
  readonly possibleTopics = new Set<string>()
  /** The ids of the copies that have skipped a record which the operator has not acknowledged yet. */
  readonly skippingCopies = new Set<string>()

  constructor(model: Roles) {
    this.#model = model
  }

  /** Call it before the ledger learns of the DeleteRecords request. */
  beforeDeletion(ledger: PartitionLedger, offset: number): void {
    const { secondary, isMirroring } = this.#model
    const { highWatermark = 0, topicId: copyId = '' } = leaderOf(secondary, ledger) ?? {}
    // A failed topic is copied again from its start, and a rejoin truncates the old primary.
    if (highWatermark < offset || ledger.isCompacted || !isMirroring) this.possibleTopics.add(ledger.topic.name)
    const hasBegun = secondary.image.mirrors.sourceLogs.get(copyId)?.has(ledger.index) === true
    if (hasBegun && highWatermark < offset && !ledger.isCompacted)
      this.#pending.add({ ledger, fromOffset: ledger.deletableBefore, offset, copyId })
  }

  /** Reads a copy as soon as it has passed a deletion, before it deletes those offsets too. */
  afterEvent(): void {
    if (!this.#model.isMirroring) return this.#pending.clear()
    for (const deletion of this.#pending) {
      const { ledger, offset, copyId } = deletion
      const replica = leaderOf(this.#model.secondary, ledger)
      const isCopy = replica?.topicId === copyId && replica.readOnlyMirror?.state === 'mirroring'
      if (replica === undefined || (isCopy && replica.log.logEndOffset < offset)) continue
      this.#pending.delete(deletion)
      const batches = isCopy ? batchesOf(replica) : null
      if (batches === null) continue
      const copied = new Set(batches.flatMap(batch => readRecords(batch).map(record => record.offset)))
      const fromOffset = Math.max(replica.log.logStartOffset, replica.highWatermark, deletion.fromOffset)
      if (
        ledger.committed().some(each => each.offset >= fromOffset && each.offset < offset && !copied.has(each.offset))
      )
        this.skippingCopies.add(copyId)
    }
  }
}
