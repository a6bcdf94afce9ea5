// Limits how long a caller waits for work that continues regardless.
import type { Clock } from '@streambus/base'

/** Settles like `work`, or resolves with null after `ms`. */
export async function orNullAfter<T>(clock: Pick<Clock, 'after'>, ms: number, work: Promise<T>): Promise<T | null> {
  const late = Promise.withResolvers<null>()
  const timer = clock.after(ms, () => late.resolve(null))
  try {
    return await Promise.race([work, late.promise])
  } finally {
    timer.cancel()
  }
}
