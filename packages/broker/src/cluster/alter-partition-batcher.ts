// Asks for changes of in-sync sets, those of many partitions at a time.
import type { Clock, Timer } from '@streambus/base'
import type { ErrorName } from '@streambus/protocol'
import type { InSyncWish } from '../controller/cluster-commands.ts'

/** An answer that takes longer may be lost; the others do not wait for it. */
const ANSWER_MS_MAX = 500

type Ask = (wishes: readonly InSyncWish[]) => Promise<readonly ErrorName[]>

interface Waiting {
  readonly wish: InSyncWish
  resolve(answer: ErrorName): void
  reject(error: unknown): void
}

/**
 * When a broker comes back, all partitions want it in their sets at once. The first one is asked for immediately, and
 * those that come until it is answered go together: each request costs every broker a look at what has changed.
 */
export class AlterPartitionBatcher {
  readonly #clock: Pick<Clock, 'after'>
  readonly #ask: Ask
  #waiting: Waiting[] = []
  /** Until the last request is answered, or late. */
  #late: Timer | null = null

  constructor(clock: Pick<Clock, 'after'>, ask: Ask) {
    this.#clock = clock
    this.#ask = ask
  }

  /** Rejects as the request does. */
  ask(wish: InSyncWish): Promise<ErrorName> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ wish, resolve, reject })
      if (this.#late === null) this.#send()
    })
  }

  #send(): void {
    const asked = this.#waiting
    this.#late = null
    if (asked.length === 0) return
    this.#waiting = []
    const late = this.#clock.after(ANSWER_MS_MAX, () => this.#send())
    this.#late = late
    const goOn = (): void => {
      if (this.#late !== late) return
      late.cancel()
      this.#send()
    }
    this.#ask(asked.map(({ wish }) => wish)).then(
      answers => {
        for (const [at, { resolve }] of asked.entries()) resolve(answers[at] as ErrorName)
        goOn()
      },
      error => {
        for (const { reject } of asked) reject(error)
        goOn()
      }
    )
  }
}
