// Copies runtime metrics to the names that dashboards for other software expect.
import type { Cells } from './catalogue.ts'

/** Five seconds of event loop delay samples. */
const WINDOW = 250

export class Compatibility {
  readonly #cells: Cells
  readonly #delays: number[] = []
  #count = 0

  constructor(cells: Cells) {
    this.#cells = cells
  }

  delayed(seconds: number): void {
    this.#delays[this.#count % WINDOW] = seconds
    this.#count++
  }

  collected(seconds: number): void {
    this.#cells.goGcDuration.observe(seconds)
  }

  show(): void {
    const cells = this.#cells
    cells.memoryRss.set(cells.processResidentMemory.value)
    cells.memoryHeapTotal.set(cells.heapTotal.value)
    cells.memoryHeapUsed.set(cells.heapUsed.value)
    cells.memoryExternal.set(cells.externalMemory.value)
    cells.memoryArrayBuffers.set(cells.arrayBuffers.value)
    const last = this.#delays[(this.#count - 1) % WINDOW] ?? 0
    cells.eventLoopLag.set(last)
    cells.eventLoopLagMs.set(last * 1000)
    const sorted = this.#delays.toSorted((a, b) => a - b)
    const at = (share: number): number => sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)] ?? 0
    const sum = sorted.reduce((total, delay) => total + delay, 0)
    cells.eventLoopLagMin.set(at(0))
    cells.eventLoopLagMax.set(at(1))
    cells.eventLoopLagMean.set(sorted.length === 0 ? 0 : sum / sorted.length)
    cells.eventLoopLagP50.set(at(0.5))
    cells.eventLoopLagP90.set(at(0.9))
    cells.eventLoopLagP99.set(at(0.99))
  }
}
