// Runs one check within a time limit and returns its result or its error, without ever rejecting.
import type { Clock } from '@streambus/base'

/** The result of one probe, or its error. Null in place of an attempt means that the probe was not run. */
export type Attempt<T> = { readonly value: T; readonly error: null } | { readonly value: null; readonly error: Error }

/** Never rejects. Returns an error after `limitMs`; `what` names the probe in its message. */
export async function attempt<T>(
  what: string,
  run: () => Promise<T>,
  { clock, limitMs }: { readonly clock: Clock; readonly limitMs: number }
): Promise<Attempt<T>> {
  const late = Promise.withResolvers<never>()
  const timer = clock.after(limitMs, () => late.reject(new Error(`${what}: timed out after ${limitMs} ms`)))
  try {
    return { value: await Promise.race([run(), late.promise]), error: null }
  } catch (error) {
    return { value: null, error: error instanceof Error ? error : new Error(String(error)) }
  } finally {
    timer.cancel()
  }
}
