import { describe, expect, test } from 'vitest'
import { earlyAcknowledgements, syncsAfterFailure } from './coverage.ts'
import { type FileCall, parseCall } from './strace.ts'

const FILE = '/data/t-0/00.log'
const LINES = {
  pwrite: `1000.010000 pwrite64(21<${FILE}>, ""..., 100, 0) = 100 <0.001000>`,
  pwritev: `1000.020000 pwritev(21<${FILE}>, [{iov_base=""..., iov_len=30}, {iov_base=""..., iov_len=20}], 2, 100) = 50 <0.001000>`,
  sync: `1000.015000 fdatasync(21<${FILE}>) = 0 <0.010000>`,
  delayed: `1000.030000 fdatasync(21<${FILE}>) = 0 (DELAYED) <0.005000>`,
  failed: `1000.040000 fdatasync(21<${FILE}>) = -1 EIO (Input/output error) (INJECTED) <0.000100>`,
  unfinished: `1000.050000 fdatasync(21<${FILE}>) = ?`
}

function calls(...names: (keyof typeof LINES)[]): FileCall[] {
  return names.map(name => parseCall(LINES[name], 40) as FileCall)
}

describe('strace output', () => {
  test('a write, a delayed sync, a failed one, and one that the exit of the process interrupted', () => {
    const [write, delayed, failed] = calls('pwritev', 'delayed', 'failed')
    expect(write).toMatchObject({ name: 'pwritev', file: FILE, position: 100, result: 50, isInjected: false })
    expect(delayed).toMatchObject({ name: 'fdatasync', result: 0, isInjected: true })
    expect(delayed?.endedMs).toBeCloseTo(1_000_075)
    expect(failed).toMatchObject({ result: -1, isInjected: true })
    expect(parseCall(LINES.unfinished, 0)).toBeNull()
  })
})

describe('acknowledgements', () => {
  const acknowledged = (endPosition: number, atMs: number) => [{ file: FILE, endPosition, atMs, what: 'a batch' }]
  const all = calls('pwrite', 'sync', 'pwritev', 'delayed', 'failed')

  test.each([
    ['right after its sync', 100, 1_000_025, []],
    ['before its sync ended', 100, 1_000_020, ['a batch: acknowledged, 5.0 ms before its sync ended']],
    ['after a sync that had begun before it was written', 150, 1_000_026, [expect.stringContaining('before its sync')]],
    ['after the delay', 150, 1_000_075, []],
    ['within the delay', 150, 1_000_050, ['a batch: acknowledged, 25.0 ms before its sync ended']],
    ['never synced', 151, 1_000_100, ['a batch: acknowledged, no sync ever covered it']]
  ])('%s', (_, endPosition, atMs, found) => {
    expect(earlyAcknowledgements(all, acknowledged(endPosition, atMs))).toEqual(found)
  })

  test('an fsync of the journal covers the copies that were written before it', () => {
    const file = '/data/.journal-1'
    const traced = [
      `1000.010000 pwrite64(9<${file}>, ""..., 2048, 0) = 2048 <0.001000>`,
      `1000.012000 fdatasync(9<${file}>) = 0 <0.001000>`,
      `1000.020000 pwrite64(9<${file}>, ""..., 150, 300) = 150 <0.001000>`,
      `1000.030000 fdatasync(9<${file}>) = 0 <0.010000>`,
      `1000.045000 pwrite64(9<${file}>, ""..., 150, 450) = 150 <0.001000>`
    ].map(line => parseCall(line, 0) as FileCall)
    const found = (endPosition: number, atMs: number) =>
      earlyAcknowledgements(traced, [{ ...acknowledged(100, atMs)[0]!, copy: { file, endPosition } }])
    expect(found(450, 1_000_040)).toEqual([])
    expect(found(450, 1_000_025)).toEqual(['a batch: acknowledged, 15.0 ms before its sync ended'])
    expect(found(600, 1_000_050)).toEqual(['a batch: acknowledged, no sync ever covered it'])
  })

  test('a new segment is written under its temporary name, but only an fsync after the rename counts', () => {
    const pending = (name: keyof typeof LINES) => calls(name).map(call => ({ ...call, file: `${FILE}.roll.tmp` }))
    const found = (...traced: FileCall[]) => earlyAcknowledgements(traced, acknowledged(100, 1_000_025))
    expect(found(...pending('pwrite'), ...calls('sync'))).toEqual([])
    expect(found(...pending('pwrite'), ...pending('sync'))).toEqual(['a batch: acknowledged, no sync ever covered it'])
  })

  test('a failed sync covers nothing', () => {
    const found = earlyAcknowledgements(calls('pwrite', 'failed'), acknowledged(100, 1_000_100))
    expect(found).toEqual(['a batch: acknowledged, no sync ever covered it'])
  })
})

test('a sync of a file whose previous sync failed is reported', () => {
  expect(syncsAfterFailure(calls('pwrite', 'sync', 'failed'))).toEqual([])
  const again = { ...(calls('delayed')[0] as FileCall), beganMs: 1_000_060 }
  expect(syncsAfterFailure([...calls('failed'), again])).toHaveLength(1)
})
