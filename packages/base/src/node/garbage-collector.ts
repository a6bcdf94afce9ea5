// Runs V8's GC for reported garbage. V8 itself collects buffers only when more are allocated, so an idle thread would
// keep them indefinitely.
import type { Clock, Timer } from '../clock.ts'
import { setGarbageListener } from '../garbage.ts'

/** glibc rarely returns the memory of small buffers, so they are collected before they accumulate. */
const MINOR_GC_BYTES = 4 * 1024 * 1024
/** A major GC pauses the thread, which a smaller gain does not justify. */
const MAJOR_GC_BYTES_MIN = 32 * 1024 * 1024
const QUIET_MS = 1000

export interface Heap {
  collect(type: 'minor' | 'major'): void
  /** The size of all buffers that have not been collected. */
  externalBytes(): number
}

/** Makes this thread release the memory of what is passed to `reportGarbage`. */
export function collectReportedGarbage(): void {
  const heap: Heap = {
    collect: type => gcFunction()({ type }),
    externalBytes: () => process.getBuiltinModule('node:v8').getHeapStatistics().external_memory
  }
  const after = (delayMs: number, run: () => void): Timer => {
    const timeout = setTimeout(run, delayMs).unref()
    return { cancel: () => clearTimeout(timeout) }
  }
  setGarbageListener(garbageCollector(heap, { after }))
}

/**
 * Returns a listener that runs minor GCs while garbage is reported. Once the reports have stopped, it runs one major GC
 * if much of the garbage remains.
 */
export function garbageCollector(heap: Heap, clock: Pick<Clock, 'after'>): (bytes: number) => void {
  let youngBytes = 0
  let baselineBytes = 0
  let timer: Timer | null = null
  const onQuiet = (): void => {
    timer = null
    if (heap.externalBytes() - baselineBytes >= MAJOR_GC_BYTES_MIN) heap.collect('major')
  }
  return bytes => {
    youngBytes += bytes
    if (youngBytes < MINOR_GC_BYTES) return
    if (timer === null) baselineBytes = heap.externalBytes() - youngBytes
    youngBytes = 0
    heap.collect('minor')
    timer?.cancel()
    timer = clock.after(QUIET_MS, onQuiet)
  }
}

/**
 * For a worker thread that stays alive while it is idle. Returns a function to call on any activity. After `idleMs`
 * without one, a heap that has grown is compacted, as by V8's memory reducer, which a broker process turns off.
 */
export function compactWhenIdle(idleMs: number): () => void {
  const heapBytes = (): number => process.getBuiltinModule('node:v8').getHeapStatistics().total_heap_size
  let compactedBytes = heapBytes()
  const timeout = setTimeout(() => {
    if (heapBytes() - compactedBytes < MAJOR_GC_BYTES_MIN) return
    gcFunction()({ type: 'major', execution: 'sync', flavor: 'last-resort' })
    compactedBytes = heapBytes()
  }, idleMs).unref()
  return () => void timeout.refresh()
}

let gc: NodeJS.GCFunction | undefined = globalThis.gc

/** V8 defines `gc` only in a context that is created while a flag is set. */
export function gcFunction(): NodeJS.GCFunction {
  const { setFlagsFromString } = process.getBuiltinModule('node:v8')
  // The flag is shared by all threads, so another one may clear it before the context exists.
  while (gc === undefined) {
    setFlagsFromString('--expose-gc')
    gc = process.getBuiltinModule('node:vm').runInNewContext('globalThis.gc') as NodeJS.GCFunction | undefined
    setFlagsFromString('--no-expose-gc')
  }
  return gc
}
