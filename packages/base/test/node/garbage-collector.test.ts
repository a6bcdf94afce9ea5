import { execFileSync } from 'node:child_process'
import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { garbageCollector } from '../../src/node/garbage-collector.ts'

const MIB = 1024 * 1024
const LIVE_BYTES = 100 * MIB

/** A heap with live buffers, whose minor GCs free either all of the garbage or none of it. */
function collector({ survivesMinorGc }: { readonly survivesMinorGc: boolean }) {
  const clock = new ManualClock()
  const collections: string[] = []
  let garbageBytes = 0
  const collect = (type: string): void => {
    collections.push(type)
    if (type === 'major' || !survivesMinorGc) garbageBytes = 0
  }
  const onGarbage = garbageCollector({ collect, externalBytes: () => LIVE_BYTES + garbageBytes }, clock)
  const report = (mib: number): void => {
    garbageBytes += mib * MIB
    onGarbage(mib * MIB)
  }
  return { clock, collections, report }
}

test('a stream of small buffers gets a minor GC for every 4 MiB, and no major GC', () => {
  const { clock, collections, report } = collector({ survivesMinorGc: false })
  for (let i = 0; i < 64; i++) report(1)
  clock.advance(60_000)
  expect(collections).toEqual(Array.from({ length: 16 }, () => 'minor'))
})

test('one major GC follows the last report, if enough garbage remains', () => {
  const { clock, collections, report } = collector({ survivesMinorGc: true })
  for (const mib of [16, 16]) {
    report(mib)
    clock.advance(999)
  }
  expect(collections).toEqual(['minor', 'minor'])
  clock.advance(60_000)
  expect(collections.splice(0)).toEqual(['minor', 'minor', 'major'])
  report(31)
  clock.advance(60_000)
  expect(collections).toEqual(['minor'])
})

test('an idle thread returns the heap that its work has used', () => {
  const program = `
    import { compactWhenIdle } from '${new URL('../../src/node/garbage-collector.ts', import.meta.url).href}'
    // This timer expires as soon as it is restarted.
    globalThis.setTimeout = run => ({ unref: () => ({ refresh: run }) })
    const onActivity = compactWhenIdle(1)
    const work = () => void new Array(10_000_000).fill(0)
    work()
    onActivity()
    console.log(process.memoryUsage().heapTotal)`
  expect(Number(execFileSync(process.execPath, ['--input-type=module', '-e', program]))).toBeLessThan(60 * MIB)
})
