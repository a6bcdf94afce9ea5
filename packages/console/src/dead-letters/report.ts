// The result of a dead-letter redrive, as the console's route and the CLI report it.
import type { RecordPosition } from '../records/record-json.ts'

/**
 * `sent`: in a dry run, would be sent. `redriven`: the job was already redriven. `unverified`: the source topic has
 * deleted the records that would show that. `gone`: neither the letter nor the source topic has the job. `invalid`: the
 * record is not a dead letter.
 */
export type LetterOutcome = 'sent' | 'redriven' | 'unverified' | 'gone' | 'failed' | 'invalid'

/** The letters of one source topic that have the same outcome. */
export interface LetterCount {
  /** Null for `invalid`. */
  readonly topic: string | null
  readonly outcome: LetterOutcome
  /** Why the jobs were not sent. Null for `sent` and `redriven`. */
  readonly reason: string | null
  readonly count: number
  /** One of these letters, in the dead-letter topic. */
  readonly example: RecordPosition
}

export interface DeadLetterReport {
  readonly letters: readonly LetterCount[]
  /** `done` of the `total` selected offsets of the dead-letter topic have been read. */
  readonly done: number
  readonly total: number
  /** The end of each selected range. A redrive with these `ends` reads no letter that its dry run has not seen. */
  readonly ends: readonly (readonly [partition: number, end: number])[]
  readonly isAll: boolean
}

export type DeadLetterLine = DeadLetterReport | { readonly problem: string }

export function countOf({ letters }: DeadLetterReport, outcome: LetterOutcome): number {
  return letters.reduce((sum, each) => sum + (each.outcome === outcome ? each.count : 0), 0)
}
