// Tunes V8's GC for a broker: a small young generation, collected by one thread on few cores, and a heap that stays
// close to its live size.
import { availableParallelism } from 'node:os'
import { PerformanceObserver } from 'node:perf_hooks'
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8'
import { gcFunction } from '@streambus/base/node'

/** Up to this many cores, a single scavenger thread is faster than parallel ones that wait for a core. */
const SERIAL_SCAVENGE_CORES_MAX = 2
/** Both semi-spaces together. Under load V8 would grow them much further, without saving CPU time. */
const YOUNG_BYTES_MAX = 16 * 1024 * 1024
/** With much RAM, V8 would let the old generation reach four times its live size between two major GCs. */
const HEAP_GROWTH_PERCENT = 50
/** A full GC of a larger heap would pause the broker too long for the memory that it releases. */
const COMPACTED_HEAP_BYTES_MAX = 40 * 1024 * 1024
/** A smaller old generation has too little garbage to be worth a GC of V8's memory reducer. */
const REDUCED_HEAP_BYTES_MIN = 64 * 1024 * 1024
/** The memory reducer runs 8 s after a process has started, at the earliest. */
const REDUCER_UNUSED_SECONDS = 7

/** Sets the GC flags of a broker process. Explicit values in Node's options take precedence. */
export function tuneGc(nodeOptions: string): void {
  if (availableParallelism() <= SERIAL_SCAVENGE_CORES_MAX) setFlagsFromString('--no-parallel-scavenge')
  if (!/semi[-_]space/.test(nodeOptions)) limitYoungGeneration()
  if (!/memory[-_]reducer/.test(nodeOptions)) reduceOnlyLargeHeaps()
  if (!/heap[-_]growing/.test(nodeOptions)) setFlagsFromString(`--heap-growing-percent=${HEAP_GROWTH_PERCENT}`)
}

/**
 * Returns the heap pages that loading the modules has used to the operating system. After an ordinary GC, V8 keeps them
 * in a pool, where they are an eighth of an idle broker's memory.
 */
export function releaseStartupMemory(): void {
  if (getHeapStatistics().used_heap_size > COMPACTED_HEAP_BYTES_MAX) return
  gcFunction()({ type: 'major', execution: 'sync', flavor: 'last-resort' })
}

/**
 * Caps the young generation through its growth factor, because V8 reads the maximum size only at startup. V8 shrinks
 * the young generation of an idle process, so the factor is restored whenever the size is below the cap.
 */
function limitYoungGeneration(): void {
  let isCapped = false
  new PerformanceObserver(() => {
    // Each growth doubles the size.
    const isAtCap = 2 * spaceBytes('new_space') > YOUNG_BYTES_MAX
    if (isAtCap !== isCapped) setFlagsFromString(`--semi-space-growth-factor=${isAtCap ? 1 : 2}`)
    isCapped = isAtCap
  }).observe({ entryTypes: ['gc'] })
}

/**
 * V8's memory reducer follows a major GC with a compacting one: in the next lull, or after 100 s of load. That pauses
 * the broker ten times as long, and discards the optimized code of the request path. The reducer is turned on once the
 * heap has been large, and then stays on, because V8 aborts if its GC count is lowered while it runs.
 */
function reduceOnlyLargeHeaps(): void {
  if (process.uptime() >= REDUCER_UNUSED_SECONDS) return
  setFlagsFromString('--memory-reducer-gc-count=0')
  new PerformanceObserver((_, observer) => {
    if (spaceBytes('old_space') + spaceBytes('large_object_space') < REDUCED_HEAP_BYTES_MIN) return
    setFlagsFromString('--memory-reducer-gc-count=2')
    observer.disconnect()
  }).observe({ entryTypes: ['gc'] })
}

function spaceBytes(name: string): number {
  return getHeapSpaceStatistics().find(space => space.space_name === name)?.space_size ?? 0
}
