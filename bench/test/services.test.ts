import fs from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { type Figures, record } from '../figures.ts'
import { BARE, KAFKA, markdown, STREAMBUS } from '../kafka/aims.ts'
import { attribute, recordEvents } from '../services/causes.ts'
import { Client } from '../services/client.ts'
import { cpuMeter, parseSockets, perfCounts, segmentsBetween } from '../services/meters.ts'
import { Passes } from '../services/passes.ts'
import { CAUSES, causesOfCall, startProbe } from '../services/probe.ts'
import { startFloor } from '../services/systems.ts'
import { figureName, formatTargetVerdicts, shapeOf } from '../services/targets.ts'
import { temporaryDirectory } from '../temporary-directory.ts'

const isLinux = process.platform === 'linux'
const NODE_CLIENT = [process.execPath, fileURLToPath(new URL('./service-client.ts', import.meta.url))]

test('the floor delivers every record to a Kafka client', async () => {
  const floor = await startFloor()
  const shape = shapeOf('3x200')
  const plan = { shapes: [shape], seconds: 1, longSeconds: 1, repeats: 1, warmUpSeconds: 0 }
  const passes = new Passes(plan, [floor], [new Client('node', NODE_CLIENT)])
  try {
    await passes.timing()
  } finally {
    await passes.close()
    await floor.close()
  }
  expect(passes.failures).toBe(0)
  expect(passes.figures.get(`${figureName('node', shape, 'p99')}\n${BARE}`)?.samples[0]).toBeGreaterThan(0)
})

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
  note('30x2000', 'p99', BARE, 5)
  note('300x2000', 'p99', KAFKA, 100)
  note('300x2000', 'p99', STREAMBUS, 25)
  expect(formatTargetVerdicts(figures, ['java']).split('\n').slice(1)).toEqual([
    expect.stringMatching(/^unknown .* p99 +unknown/),
    expect.stringMatching(/^yes .* p99 +0\.2 /),
    expect.stringMatching(/^NO .* p99 +0\.25 /),
    expect.stringMatching(/^NO .* p99 +2 .* bare Node/),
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
