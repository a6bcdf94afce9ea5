// Counts successful and failed responses for each API, and whether the broker caused the failure.
import { errorByCode } from '@streambus/protocol'
import { Counts } from './counts.ts'
import { isServersFault } from './error-classes.ts'

/** APIs are keyed by their protocol names, not by their metric labels. */
export class VerdictTally {
  /** Error codes by API and name. */
  readonly errors = new Counts()
  /** Topic, partition and group entries of responses, by API: `bad` for a server error, otherwise `good`. */
  readonly parts = new Counts()
  /** Like `parts`, but a response without such entries counts as one. */
  readonly results = new Counts()

  answer(api: string, body: unknown): void {
    const found = { good: 0, bad: 0 }
    this.#visit(api, body, { found, isPart: false })
    this.parts.add(found.good, api, 'good')
    this.parts.add(found.bad, api, 'bad')
    this.results.add(found.good + found.bad === 0 ? 1 : found.good, api, 'good')
    this.results.add(found.bad, api, 'bad')
  }

  #visit(api: string, value: unknown, { found, isPart }: { found: Found; isPart: boolean }): void {
    if (value === null || typeof value !== 'object' || Buffer.isBuffer(value)) return
    if (Array.isArray(value)) {
      for (const each of value) this.#visit(api, each, { found, isPart: true })
      return
    }
    for (const [name, field] of Object.entries(value)) {
      if (name !== 'errorCode') this.#visit(api, field, { found, isPart: true })
      else this.#countErrorCode(api, Number(field), { found, isPart })
    }
  }

  #countErrorCode(api: string, code: number, { found, isPart }: { found: Found; isPart: boolean }): void {
    const error = errorByCode(code).name
    if (code !== 0) this.errors.add(1, api, error)
    if (code !== 0 && isServersFault(error)) found.bad++
    else if (isPart) found.good++
  }
}

interface Found {
  good: number
  bad: number
}
