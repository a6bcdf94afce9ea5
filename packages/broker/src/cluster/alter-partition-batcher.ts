// Batches the ISR changes of many partitions into AlterPartition requests.
import { type Clock, delayMsAt, isFaultAt, type Timer } from '@streambus/base'
import type { ErrorName } from '@streambus/protocol'
import type { IsrChange } from '../controller/cluster-commands.ts'

/** A response that takes longer may be lost, so the next batch does not wait for it. */
const RESPONSE_TIMEOUT_MS = 500

type SendBatch = (changes: readonly IsrChange[]) => Promise<readonly ErrorName[]>

interface PendingChange {
  readonly change: IsrChange
  resolve(response: ErrorName): void
  reject(error: unknown): void
}

/**
 * When a broker returns, all its partitions expand their ISR at once. The first change is sent immediately, and those
 * that arrive before its response form the next batch, because each request makes every broker apply a metadata change.
 */
export class AlterPartitionBatcher {
  readonly #clock: Pick<Clock, 'after'>
  readonly #request: SendBatch
  #pendingChanges: PendingChange[] = []
  /** The timeout of the request in flight; null once it has a response or has timed out. */
  #timeout: Timer | null = null

  constructor(clock: Pick<Clock, 'after'>, request: SendBatch) {
    this.#clock = clock
    this.#request = request
  }

  /** Adds an ISR change to the next request. Rejects if that request fails. */
  submit(change: IsrChange): Promise<ErrorName> {
    return new Promise((resolve, reject) => {
      const enqueue = (): void => {
        this.#pendingChanges.push({ change, resolve, reject })
        if (this.#timeout === null) this.#send()
      }
      const delayMs = delayMsAt('an ISR proposal is delayed')
      if (delayMs === 0) return enqueue()
      const isOverdue = isFaultAt('an ISR proposal arrives after its timeout')
      if (isOverdue) reject(new Error('no response'))
      this.#clock.after(isOverdue ? 5 * delayMs : delayMs, enqueue)
    })
  }

  #send(): void {
    const batch = this.#pendingChanges
    this.#timeout = null
    if (batch.length === 0) return
    this.#pendingChanges = []
    const timeout = this.#clock.after(RESPONSE_TIMEOUT_MS, () => this.#send())
    this.#timeout = timeout
    const sendNext = (): void => {
      if (this.#timeout !== timeout) return
      timeout.cancel()
      this.#send()
    }
    this.#request(batch.map(({ change }) => change)).then(
      responses => {
        for (const [index, { resolve }] of batch.entries()) resolve(responses[index] as ErrorName)
        sendNext()
      },
      error => {
        for (const { reject } of batch) reject(error)
        sendNext()
      }
    )
  }
}
