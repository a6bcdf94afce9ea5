import { expect, test } from 'vitest'
import { type Figures, record } from '../figures.ts'
import { BARE, KAFKA, markdown, STREAMBUS } from '../kafka/aims.ts'
import { cpuMeter, parseSockets, perfCounts, segmentsBetween } from '../services/meters.ts'
import { Passes } from '../services/passes.ts'
import { startFloor } from '../services/systems.ts'
import { figureName, formatTargetVerdicts, shapeOf } from '../services/targets.ts'

test('the floor delivers every record', async () => {
  const floor = await startFloor()
  const shape = shapeOf('30x200')
  const passes = new Passes({ shapes: [shape], seconds: 1, repeats: 1, warmUpSeconds: 0 }, [floor], [])
  try {
    await passes.timing()
  } finally {
    await passes.close()
    await floor.close()
  }
  expect(passes.failures).toBe(0)
  expect(passes.figures.get(`${figureName('node', shape, 'p99')}\n${BARE}`)?.samples[0]).toBeGreaterThan(0)
})

test('judges the targets as ratios, and reports what could not be measured as unknown', () => {
  const figures: Figures = new Map()
  const note = (shape: string, quantity: string, system: string, sample: number): void =>
    record(figures, { name: figureName('java', shapeOf(shape), quantity), system, unit: 'ms' }, sample)
  note('30x2000', 'CPU µs', STREAMBUS, 100)
  note('30x2000', 'CPU µs', KAFKA, Number.NaN)
  for (const sample of [10, Number.NaN]) note('30x2000', 'p99', STREAMBUS, sample)
  note('30x2000', 'p99', KAFKA, 40)
  note('300x2000', 'p99', STREAMBUS, 25)
  expect(formatTargetVerdicts(figures, ['java']).split('\n').slice(1)).toEqual([
    expect.stringMatching(/^unknown .* CPU µs +unknown/),
    expect.stringMatching(/^yes .* p99 +0\.25 /),
    expect.stringMatching(/^NO .* p99 ratio +2\.5 /)
  ])
  expect(markdown(figures, [KAFKA])).toContain('CPU µs, ms | unknown |')
})

test('counts only the segments between brokers', () => {
  const socket = (local: number, peer: number, pid: number, info: string): string =>
    `0 0  [::ffff:127.0.0.1]:${local}  127.0.0.1:${peer} users:(("java",pid=${pid},fd=9))\n\t cubic rto:204 ${info}\n`
  const sockets = parseSockets(
    socket(1, 50, 7, 'bytes_acked:30 bytes_received:12 segs_out:99 data_segs_out:5') +
      socket(50, 1, 8, 'segs_out:99') +
      socket(1, 60, 7, 'data_segs_out:100') +
      socket(60, 1, 9, 'data_segs_out:100')
  )
  expect(sockets[0]).toMatchObject({ pid: 7, bytes: 42 })
  expect(segmentsBetween(sockets, [7, 8])).toBe(5)
  expect(segmentsBetween(sockets, [])).toBeNaN()
})

test('a count without a source is unknown, not 0', async () => {
  const output = '29,,raw_syscalls:sys_enter,1,100.00,,\n<not counted>,,syscalls:sys_enter_fsync,0,100.00,,\n'
  expect(perfCounts(output)).toEqual([29, Number.NaN, Number.NaN])
  const stop = await cpuMeter({ name: KAFKA, bootstrap: '', pids: [], inspectorPorts: [], close: async () => {} })(0)
  expect(await stop()).toEqual({ 'CPU µs': Number.NaN })
})
