// Takes a heap snapshot of the running broker and streams it to the client.
import { getHeapSnapshot } from 'node:v8'

/**
 * Streams a .heapsnapshot file. Taking it blocks the event loop for about a second per 100 MiB, and doubles the memory
 * usage until it is sent. It contains everything on the heap, including records, settings and tokens.
 */
export function heapSnapshot(signal: AbortSignal): AsyncIterable<Uint8Array> {
  const snapshot = getHeapSnapshot()
  // The client may disconnect before the stream is read.
  signal.addEventListener('abort', () => snapshot.destroy(), { once: true })
  return snapshot
}
