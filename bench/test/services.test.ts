import fs from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { type Figures, record } from '../figures.ts'
import { BARE, KAFKA, markdown, STREAMBUS } from '../kafka/aims.ts'
import { attribute, recordEvents } from '../services/causes.ts'
import { Client } from '../services/client.ts'
import { cpuMeter, parseSockets, perfCounts, segmentsBetween } from '../services/meters.ts'
import { Passes } from '../services/passes.ts'
import { CAUSES, causesOfCall, startProbe } from '../services/probe.ts'
import { bisect, descend, interleave, type RateSearch } from '../services/rate-search.ts'
import { FLOOR_CLIENT, startFloor } from '../services/systems.ts'
import { figureName, formatTargetVerdicts, RATES, rateName, shapeOf } from '../services/targets.ts'
import { temporaryDirectory } from '../temporary-directory.ts'

const COMPARISON = { clients: ['java'], rates: RATES, baseline: 'old' }
const isLinux = process.platform === 'linux'

test('the floor delivers every record', async () => {
  const floor = await startFloor()
  const shape = shapeOf('30x200')
  const ratePlan = { longSeconds: 1, partitions: [30], rates: [100], confirmed: [BARE] }
  const passes = new Passes({ shapes: [shape], seconds: 1, repeats: 1, warmUpSeconds: 0, ...ratePlan }, [floor], [])
  try {
    await passes.timing()
    await passes.rate()
  } finally {
    await passes.close()
    await floor.close()
  }
  expect(passes.failures).toBe(0)
  expect(passes.figures.get(`${figureName('node', shape, 'p99')}\n${BARE}`)?.samples[0]).toBeGreaterThan(0)
  expect(passes.figures.get(`${rateName('node', 30, 'confirmed')}\n${BARE}`)?.samples).toBeOneOf([[0], [100]])
})

test('a run stops once its p99 must exceed the limit, and leaves the client usable', async () => {
  const floor = await startFloor()
  const client = new Client('node', FLOOR_CLIENT)
  onTestFinished(() => client.close().then(() => floor.close()))
  const run = { ...shapeOf('1x200'), bootstrap: floor.bootstrap, topic: '-' }
  const stopped = await client.run({ ...run, seconds: 100, p99LimitMs: 0.001 }, cpuMeter(floor))
  expect(stopped.latenciesMs.length).toBeGreaterThan(200)
  expect(stopped.latenciesMs.length).toBeLessThan(20_000)
  const { sentAtMs } = await client.run({ ...run, seconds: 1 }, cpuMeter(floor))
  expect(sentAtMs).toHaveLength(200)
  // A late send must not move the record's timestamp, or the latency would omit the producer's delay.
  const lateMs = sentAtMs.map((atMs, index) => atMs - (sentAtMs[0] as number) - index * 5)
  expect(Math.max(...lateMs)).toBeLessThan(0.001)
})

function resultOf(search: RateSearch, passes: (rate: number) => boolean): number {
  let step = search.next()
  while (step.done !== true) step = search.next(passes(step.value))
  return step.value
}

test('the searches find every rate, and bisection survives a stall in each first attempt', () => {
  for (const highest of [0, ...RATES]) {
    const tried: number[] = []
    const passesOnRetry = (rate: number): boolean => {
      tried.push(rate)
      return tried.at(-2) === rate && rate <= highest
    }
    expect(resultOf(bisect(RATES), passesOnRetry)).toBe(highest)
    expect(tried).toHaveLength(8)
    expect(resultOf(descend(RATES, 2000), rate => rate <= highest)).toBe(Math.min(highest, 2000))
  }
})

test('searches take turns, and a run that cannot be measured makes the rate unknown', async () => {
  const runs: string[] = []
  const searches = ['a', 'b', 'broken'].map(key => [key, descend([1, 2], 2)] as const)
  const results = interleave([...searches, ['slow', descend([1, 2], 0)]], async (key, rate) => {
    runs.push(`${key} ${rate}`)
    return key === 'broken' ? null : rate === 1
  })
  const found: Record<string, number> = {}
  for await (const [key, rate] of results) found[key] = rate
  expect(found).toEqual({ a: 1, b: 1, broken: Number.NaN, slow: 0 })
  expect(runs).toEqual(['a 2', 'b 2', 'broken 2', 'a 1', 'b 1'])
})

test.for<[number, number, number, number, string]>([
  [30, 4000, 2000, 32_000, 'yes'],
  [30, 2800, 2000, 32_000, 'NO'],
  [300, 4000, 2000, 32_000, 'NO'],
  [300, 1000, 250, 32_000, 'yes'],
  [300, 2000, 2000, 4000, 'yes'],
  [300, 2000, 2000, 5600, 'NO'],
  [30, 500, 0, 8000, 'yes'],
  [30, 350, 0, 8000, 'unknown'],
  [30, 16_000, 16_000, 32_000, 'unknown'],
  [30, 32_000, 22_400, 32_000, 'unknown'],
  [30, 4000, Number.NaN, 8000, 'yes'],
  [30, 2800, 2000, Number.NaN, 'unknown'],
  [30, Number.NaN, 2000, 8000, 'unknown']
])(
  '%d partitions: a rate of %d, against %d before and %d on bare Node, gets %s',
  ([count, own, old, bare, verdict]) => {
    const figures: Figures = new Map()
    record(figures, { name: rateName('java', count, 'confirmed'), system: STREAMBUS, unit: '' }, own)
    record(figures, { name: rateName('java', count, 'short runs'), system: 'old', unit: '' }, old)
    record(figures, { name: rateName('java', count, 'confirmed'), system: BARE, unit: '' }, bare)
    expect(formatTargetVerdicts(figures, COMPARISON)).toMatch(new RegExp(`\n${verdict} .* rate ratio`))
  }
)

test('attribution separates a cause from a frequent event and from an unrelated one', () => {
  const sentAtMs = Array.from({ length: 10_000 }, (_, index) => index)
  const latenciesMs = sentAtMs.map(atMs => (atMs >= 5000 && atMs < 5100 ? 100 : 1))
  const rows = attribute({ sentAtMs, latenciesMs }, [
    { cause: CAUSES.checkpoint, startMs: 5000, endMs: 5100 },
    { cause: CAUSES.coreWait, startMs: 0, endMs: 10_000 },
    { cause: CAUSES.gc, startMs: 1000, endMs: 1900 },
    { cause: CAUSES.gc, startMs: -5000, endMs: -1 }
  ])
  expect(rows.filter(row => row.events > 0)).toEqual([
    { cause: CAUSES.checkpoint, events: 1, longestMs: 100, slowPercent: 100, controlPercent: expect.closeTo(2, 0) },
    { cause: CAUSES.gc, events: 1, longestMs: 900, slowPercent: 0, controlPercent: expect.closeTo(10, 0) },
    { cause: CAUSES.coreWait, events: 1, longestMs: 10_000, slowPercent: 100, controlPercent: 100 }
  ])
})

test.each([
  ['write', '/d/.journal-0', 20, [CAUSES.journalWrite]],
  ['fdatasync', '/d/.journal-1', 2, []],
  ['fdatasync', '/d/__cluster_metadata/log/00000000000000000000.log', 20, []],
  ['fdatasyncSync', '/d/replication-offset-checkpoint.tmp', 1, [CAUSES.checkpoint, CAUSES.blockingFsync]],
  ['writeSync', '', 6, [CAUSES.blockingCall]]
])('classifies %s of "%s" that takes %d ms', (name, path, durationMs, causes) => {
  expect(causesOfCall(name, path, durationMs)).toEqual(causes)
})

test.skipIf(!isLinux)('the probe records an fsync on the shared clock, and restores the fs functions', async () => {
  const directory = temporaryDirectory('probe')
  onTestFinished(() => fs.rmSync(directory, { recursive: true }))
  const file = fs.openSync(`${directory}/00000000000000000000.log`, 'w')
  const original = fs.fdatasync
  const beforeMs = Number(process.hrtime.bigint()) / 1e6
  const stop = startProbe()
  await promisify(fs.fdatasync)(file)
  const events = stop().filter(({ cause }) => cause === CAUSES.segmentFsync)
  fs.closeSync(file)
  expect(events).toHaveLength(1)
  expect(events[0]?.startMs).toBeGreaterThan(beforeMs)
  expect(events[0]?.endMs).toBeLessThan(Number(process.hrtime.bigint()) / 1e6)
  expect(fs.fdatasync).toBe(original)
})

test.skipIf(!isLinux)('the probe loads into a running process and reports its pause', async () => {
  const floor = await startFloor()
  onTestFinished(() => floor.close())
  const causesAfterPause = async (): Promise<string[]> => {
    const stop = await recordEvents(floor)
    for (const pid of floor.pids) process.kill(pid, 'SIGSTOP')
    await sleep(100)
    for (const pid of floor.pids) process.kill(pid, 'SIGCONT')
    return (await stop()).map(({ cause }) => cause)
  }
  // The inspector can stop the probe before its late timer fires.
  await expect.poll(causesAfterPause, { timeout: 60_000 }).toContain(CAUSES.loopStall)
})

test('judges the targets as ratios, and reports what could not be measured as unknown', () => {
  const figures: Figures = new Map()
  const note = (shape: string, quantity: string, system: string, sample: number): void =>
    record(figures, { name: figureName('java', shapeOf(shape), quantity), system, unit: 'ms' }, sample)
  note('1x200', 'p99', STREAMBUS, 100)
  note('1x200', 'p99', KAFKA, Number.NaN)
  for (const sample of [10, Number.NaN]) note('30x2000', 'p99', STREAMBUS, sample)
  note('30x2000', 'p99', KAFKA, 50)
  note('300x2000', 'p99', KAFKA, 100)
  note('300x2000', 'p99', STREAMBUS, 25)
  expect(formatTargetVerdicts(figures, COMPARISON).split('\n').slice(1)).toEqual([
    expect.stringMatching(/^unknown .* p99 +unknown/),
    expect.stringMatching(/^yes .* p99 +0\.2 /),
    expect.stringMatching(/^NO .* p99 +0\.25 /),
    expect.stringMatching(/^NO .* p99 ratio +2\.5 /)
  ])
  expect(markdown(figures, [KAFKA])).toContain('p99, ms | unknown |')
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
