// Compares a partition's leader-epoch checkpoint with the epochs in its batches.
import { isBlank } from '../epoch-cache.ts'
import { EPOCH_CHECKPOINT } from '../file-names.ts'
import type { StoredBatch } from '../segment/stored-batch.ts'
import { type AddIssue, reporterFor, type VerifyReport, type VerifyTarget } from './report.ts'
import { type CheckpointText, readCheckpointText, readIfExists } from './small-file.ts'

/** Compares a partition's leader epoch checkpoint (KIP-101) with its batches, in offset order. */
export class EpochsCheck {
  readonly #report: VerifyReport
  readonly #path: string
  readonly #addIssue: AddIssue
  readonly #logStartOffset: number
  readonly #fileBytes: number
  readonly #epochs: readonly number[]
  readonly #startOffsets: readonly number[]
  /** The index of the entry that covers the current batch; −1 before the first entry. */
  #entryIndex = -1
  /** The last epoch reported, so that each epoch has only one finding. */
  #reportedEpoch = -2
  /** Describes a newer epoch that the checkpoint lacks. That is an error only after a clean shutdown. */
  #unsavedEpochProblem: string | null = null

  /** Throws DiskError. */
  constructor({ disk, directory, report }: VerifyTarget, logStartOffset: number, isKafka: boolean) {
    this.#report = report
    this.#path = `${directory}/${EPOCH_CHECKPOINT}`
    this.#addIssue = reporterFor(report, this.#path)
    const contents = readIfExists(disk, this.#path, this.#addIssue)
    const bytes = contents === null || isBlank(contents) ? null : contents
    this.#fileBytes = bytes?.length ?? -1
    const shape = { numbers: 2, isNamed: false, needsChecksum: !isKafka }
    const { rows, problem } = bytes === null ? EMPTY_CHECKPOINT : readCheckpointText(bytes, shape)
    if (problem !== null) this.#addIssue('damage', 'bad-epochs', problem.at, problem.message)
    this.#epochs = rows.map(row => row[0] as number)
    this.#startOffsets = rows.map(row => row[1] as number)
    // Kafka's checkpointed log start offset can lag a minute behind the leader epoch checkpoint, so raise it to the
    // first epoch's start offset.
    this.#logStartOffset = Math.max(logStartOffset, isKafka ? (this.#startOffsets[0] ?? 0) : 0)
    for (let i = 1; i < rows.length; i++) this.#checkIncreasing(i)
  }

  batch(batch: StoredBatch): void {
    if (this.#fileBytes < 0 || batch.leaderEpoch < 0 || batch.lastOffset < this.#logStartOffset) return
    const offset = Math.max(batch.baseOffset, this.#logStartOffset)
    while (
      this.#entryIndex + 1 < this.#startOffsets.length &&
      (this.#startOffsets[this.#entryIndex + 1] as number) <= offset
    )
      this.#entryIndex++
    const epoch = this.#epochs[this.#entryIndex] ?? -1
    if (epoch !== batch.leaderEpoch && this.#reportedEpoch !== batch.leaderEpoch) {
      this.#reportedEpoch = batch.leaderEpoch
      const epochText = epoch < 0 ? 'no epoch' : `epoch ${epoch}`
      const problem = `${epochText} at offset ${offset}, but the batch has ${batch.leaderEpoch}`
      const isNewerEpoch = this.#entryIndex === this.#epochs.length - 1 && batch.leaderEpoch > epoch
      if (isNewerEpoch) this.#unsavedEpochProblem ??= problem
      else this.#reportMismatch(problem)
    }
    const nextStartOffset = this.#startOffsets[this.#entryIndex + 1] ?? Number.POSITIVE_INFINITY
    if (nextStartOffset <= batch.lastOffset) {
      this.#reportMismatch(
        `an epoch begins at offset ${nextStartOffset}, in the middle of the batch at ${batch.baseOffset}`
      )
    }
  }

  end(endOffset: number, isClean: boolean): void {
    if (this.#fileBytes < 0) return
    if (isClean && this.#unsavedEpochProblem !== null) this.#reportMismatch(this.#unsavedEpochProblem)
    const startBeyondEnd = this.#startOffsets.find(start => start > endOffset)
    if (startBeyondEnd !== undefined) {
      const severity = isClean ? 'damage' : 'warning'
      this.#addIssue(
        severity,
        'bad-epochs',
        -1,
        `an epoch begins at offset ${startBeyondEnd}, the log ends at ${endOffset}`
      )
    }
    this.#report.file({
      path: this.#path,
      kind: 'epochs',
      bytes: this.#fileBytes,
      counts: { epochs: this.#epochs.length }
    })
  }

  #reportMismatch(message: string): void {
    this.#addIssue('damage', 'bad-epochs', -1, message)
  }

  #checkIncreasing(i: number): void {
    const isIncreasing =
      (this.#epochs[i] as number) > (this.#epochs[i - 1] as number) &&
      (this.#startOffsets[i] as number) > (this.#startOffsets[i - 1] as number)
    if (!isIncreasing) {
      this.#reportMismatch(
        `row ${i + 1} (${this.#epochs[i]} ${this.#startOffsets[i]}) is not greater than the previous row`
      )
    }
  }
}

const EMPTY_CHECKPOINT: CheckpointText = { rows: [], names: [], problem: null }
