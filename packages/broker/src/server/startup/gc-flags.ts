// Tunes V8's GC for a broker: a small young generation, collected by one thread on few cores, and a heap that stays
// close to its live size.
import { availableParallelism } from 'node:os'
import { PerformanceObserver } from 'node:perf_hooks'
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8'

/** Up to this many cores, a single scavenger thread is faster than parallel ones that wait for a core. */
const SERIAL_SCAVENGE_CORES_MAX = 2
/** Under load V8 would grow the young generation to four times this size permanently, without saving CPU time. */
const YOUNG_BYTES_MAX = 8 * 1024 * 1024
/** With much RAM, V8 would let the old generation reach four times its live size between two major GCs. */
const HEAP_GROWTH_PERCENT = 50

/** Sets the GC flags of a broker process. Explicit values in Node's options take precedence. */
export function tuneGc(nodeOptions: string): void {
  if (availableParallelism() <= SERIAL_SCAVENGE_CORES_MAX) setFlagsFromString('--no-parallel-scavenge')
  if (!/semi[-_]space/.test(nodeOptions)) limitYoungGeneration()
  if (!/heap[-_]growing/.test(nodeOptions)) setFlagsFromString(`--heap-growing-percent=${HEAP_GROWTH_PERCENT}`)
}

/** Caps the young generation by setting its growth factor to 1, because V8 reads the maximum size only at startup. */
function limitYoungGeneration(): void {
  const observer = new PerformanceObserver(() => {
    const newSpace = getHeapSpaceStatistics().find(({ space_name: name }) => name === 'new_space')
    if (newSpace === undefined || newSpace.space_size < YOUNG_BYTES_MAX) return
    setFlagsFromString('--semi-space-growth-factor=1')
    observer.disconnect()
  })
  observer.observe({ entryTypes: ['gc'] })
}
