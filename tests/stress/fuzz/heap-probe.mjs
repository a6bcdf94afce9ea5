// Runs inside the fuzzed broker and reports its live heap size on SIGUSR2.
import { writeSync } from 'node:fs'

process.on('SIGUSR2', () => {
  globalThis.gc()
  globalThis.gc()
  const { heapUsed, external, arrayBuffers } = process.memoryUsage()
  writeSync(2, `\nheap-probe ${heapUsed} ${external} ${arrayBuffers}\n`)
})
