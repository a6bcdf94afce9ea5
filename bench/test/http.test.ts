import { expect, test } from 'vitest'
import { type Figures, record } from '../figures.ts'
import { DELIVERY_P99, MEMORY_GROWTH } from '../http/fan-out.ts'
import { measureGateway, TINY, verdicts } from '../http/measure.ts'
import { BARE, GATEWAY } from '../http/servers.ts'

test.skipIf(process.platform !== 'linux')(
  'both servers store the POSTs and deliver records to all readers',
  async () => {
    const figures = await measureGateway(TINY)
    const timings = [...figures.values()].filter(({ unit }) => unit === '/s' || unit === 'ms')
    expect(timings).toHaveLength(12)
    for (const { name, samples } of timings) expect(samples[0], name).toBeGreaterThan(0)
    expect(verdicts(figures)).toHaveLength(6)
  }
)

test('a verdict compares the gateway with its target', () => {
  const figures: Figures = new Map()
  record(figures, { name: 'POSTs', system: BARE, unit: '/s' }, 1000)
  record(figures, { name: 'POSTs', system: GATEWAY, unit: '/s' }, 500)
  record(figures, { name: 'POSTs', system: `${GATEWAY}, with keys`, unit: '/s' }, 490)
  record(figures, { name: DELIVERY_P99, system: GATEWAY, unit: 'ms' }, 101)
  record(figures, { name: MEMORY_GROWTH, system: GATEWAY, unit: 'MB' }, 99)
  expect(verdicts(figures).map(line => line.split(' ')[0])).toEqual(['met', 'MISSED', 'MISSED', 'met'])
})
