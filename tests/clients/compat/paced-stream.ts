// Produces numbered values in small requests, spread evenly over a duration, for clients that run in this process.
import { setTimeout as sleep } from 'node:timers/promises'
import type { StreamOptions } from './client.ts'

const VALUES_PER_REQUEST = 25

/** Keeps one `send` in flight. Returns the acknowledged values. */
export async function producePaced(
  { prefix, count, spreadMs }: StreamOptions,
  send: (values: readonly string[]) => Promise<unknown>
): Promise<string[]> {
  const acknowledged: string[] = []
  const startMs = performance.now()
  for (let at = 0; at < count; at += VALUES_PER_REQUEST) {
    const length = Math.min(VALUES_PER_REQUEST, count - at)
    const values = Array.from({ length }, (_, index) => `${prefix}-${at + index}`)
    await send(values)
    acknowledged.push(...values)
    const dueMs = startMs + (spreadMs * at) / count - performance.now()
    if (dueMs > 0) await sleep(dueMs)
  }
  return acknowledged
}
