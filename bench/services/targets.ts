// The shapes of the service workload, the names of its figures, and its targets.
import { type Figures, record } from '../figures.ts'
import { type Aim, BARE, formatVerdicts, KAFKA, medianOf, STREAMBUS } from '../kafka/aims.ts'
import type { Shape } from './client.ts'

const BESIDE_KAFKA = ['1x200', '30x2000', '30x10000', '300x2000']
const BESIDE_BARE = ['30x2000', '30x5600', '30x11200']
export const SHAPES = [...new Set([...BESIDE_KAFKA, ...BESIDE_BARE])]
export const IDLE_SHAPE: Shape = { partitions: 2000, rate: 20, recordBytes: 100 }
export const PEAK_MEMORY = 'peak RSS of the largest broker'

export function shapeOf(text: string): Shape {
  const [, partitions, rate] = /^([1-9]\d*)x([1-9]\d*)$/.exec(text) ?? []
  if (rate === undefined) throw new Error(`--shapes ${text}: expected PARTITIONSxRATE, such as 30x2000`)
  return { partitions: Number(partitions), rate: Number(rate), recordBytes: 1024 }
}

export function figureName(client: string, { partitions, rate }: Shape, quantity: string): string {
  return `${client}, ${partitions} × ${rate}/s, ${quantity}`
}

/** One line for each target whose figures were part of the run. */
export function formatTargetVerdicts(measured: Figures, clients: readonly string[]): string {
  const figures = new Map(measured)
  const aims: Aim[] = []
  for (const client of clients) {
    for (const shape of BESIDE_KAFKA.map(shapeOf)) {
      aims.push({ figure: figureName(client, shape, 'p99'), of: KAFKA, atMost: 1 / 5 })
    }
    for (const shape of BESIDE_BARE.map(shapeOf)) {
      aims.push({ figure: figureName(client, shape, 'p99'), of: BARE, atMost: 1.5 })
      aims.push({ figure: figureName(client, shape, 'CPU µs'), of: BARE, atMost: 1.2 })
    }
    for (const quantity of ['p50', 'p99']) {
      const latency = (shape: string): number | null =>
        medianOf(figures, figureName(client, shapeOf(shape), quantity), STREAMBUS)
      const [wide, narrow] = [latency('300x2000'), latency('30x2000')]
      if (wide === null || narrow === null) continue
      const name = `${client}, 300 × 2000/s, ${quantity} ratio`
      record(figures, { name, system: STREAMBUS, unit: '× 30 partitions' }, wide / narrow)
      aims.push({ figure: name, of: null, atMost: 2 })
    }
  }
  aims.push({ figure: figureName('java', IDLE_SHAPE, 'consumer bytes'), of: KAFKA, atMost: 1.2 })
  aims.push({ figure: PEAK_MEMORY, of: null, atMost: 150 })
  return formatVerdicts(figures, aims)
}
