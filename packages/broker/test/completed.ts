// Completes the fsyncs of a manually controlled disk until a promise settles.
import type { MemoryDisk } from '@streambus/testkit'

/** Runs all work that only waits for an event loop turn, however busy the machine is. */
export function yieldToEventLoop(): Promise<void> {
  return new Promise(resolve => setImmediate(resolve))
}

/** Resolves with the result of `promise`, completing its fsyncs immediately. */
export async function withSyncsCompleted<T>(disk: MemoryDisk, promise: Promise<T>): Promise<T> {
  const state = { isDone: false }
  const end = (): void => void (state.isDone = true)
  promise.then(end, end)
  while (!state.isDone) {
    disk.completeSyncs()
    await yieldToEventLoop()
  }
  return promise
}
