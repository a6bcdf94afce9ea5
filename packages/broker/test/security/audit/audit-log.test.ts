import { readWhole } from '@streambus/base'
import { crashChoices, ManualClock, MemoryDisk, TraceReplay } from '@streambus/testkit'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { AuditLog } from '../../../src/security/audit/audit-log.ts'
import { verifyAudit } from '../../../src/security/audit/chain.ts'

function open(disk: MemoryDisk, options: { readonly bytesMax?: number; readonly filesMax?: number } = {}) {
  const counts = { logged: 0, dropped: 0, failed: 0 }
  const clock = new ManualClock()
  const audit = new AuditLog({
    path: '/audit.log',
    disk,
    clock,
    bytesMax: options.bytesMax ?? 1e6,
    filesMax: options.filesMax ?? 100,
    reporter: {
      logged: () => void counts.logged++,
      synced() {},
      dropped: () => void counts.dropped++,
      failed: () => void counts.failed++
    }
  })
  return { audit, counts, clock }
}

const linesOf = (disk: MemoryDisk, path: string): string[] => readWhole(disk, path).toString().split('\n').slice(0, -1)

function filesOf(disk: MemoryDisk) {
  const names = disk.list('/').flatMap(({ name }) => (/^audit\.log(\.\d+)?$/.test(name) ? [name] : []))
  const age = (name: string): number => Number(name.slice('audit.log.'.length))
  const ordered = names.sort((a, b) => age(b) - age(a))
  return ordered.map(name => ({ name, lines: linesOf(disk, `/${name}`) }))
}

test('the log verifies across restarts and rotations, and any changed byte is detected', async () => {
  const text = fc.string({ unit: 'binary', maxLength: 60 })
  await fc.assert(
    fc.property(fc.array(fc.array(text, { maxLength: 6 }), { maxLength: 5 }), fc.nat(), fc.nat(), (runs, at, flip) => {
      const disk = new MemoryDisk()
      let count = 0
      for (const run of runs) {
        const { audit } = open(disk, { bytesMax: 600 })
        for (const each of run) audit.write('access', { resource: each })
        count += run.length
        audit.close()
      }
      const files = filesOf(disk)
      const report = verifyAudit(files)
      expect(report.problem).toBe(runs.length === 0 ? 'there are no events' : null)
      const events = files.flatMap(({ lines }) => lines).filter(line => line.includes('"event":"access"'))
      expect(events.map(line => (JSON.parse(line) as { resource: string }).resource)).toEqual(runs.flat())
      expect(report.lastSequence).toBeGreaterThanOrEqual(count)
      const file = files[at % Math.max(1, files.length)]
      if (file === undefined) return
      const bytes = Buffer.from(`${file.lines.join('\n')}\n`)
      const place = flip % (bytes.length - 1)
      bytes[place] = (bytes[place] as number) ^ 1
      const changed = { ...file, lines: bytes.toString('latin1').split('\n').slice(0, -1) }
      const original = { ...file, lines: Buffer.from(file.lines.join('\n')).toString('latin1').split('\n') }
      expect(changed.lines).not.toEqual(original.lines)
      expect(verifyAudit(files.map(each => (each === file ? changed : each))).problem).not.toBeNull()
    }),
    { numRuns: 60 }
  )
})

test('a removed line is detected, and a line torn by a crash is not reported', () => {
  const disk = new MemoryDisk()
  const { audit } = open(disk)
  for (const resource of ['a', 'b', 'c']) audit.write('access', { resource })
  const lines = linesOf(disk, '/audit.log')
  expect(verifyAudit([{ name: 'f', lines: lines.toSpliced(2, 1) }]).problem).toMatch(/f:3 was changed, or lines before/)
  audit.close()
  const file = disk.open('/audit.log')
  file.write([Buffer.from('{"seq":99,"ev')], file.sizeBytes())
  file.close()
  open(disk).audit.close()
  expect(verifyAudit(filesOf(disk))).toMatchObject({ problem: null, lastSequence: 5 })
  expect(linesOf(disk, '/audit.log').at(-1)).toContain('"torn_bytes":13')
})

test('a restart continues the chain after a line of maximum length', () => {
  const disk = new MemoryDisk()
  const { audit } = open(disk)
  audit.write('change', { changes: Array.from({ length: 200 }, () => '\u{fffd}'.repeat(500)) })
  audit.close()
  open(disk).audit.close()
  expect(verifyAudit(filesOf(disk))).toMatchObject({ problem: null, lastSequence: 3 })
})

test('a long torn line is truncated without losing other lines', () => {
  const disk = new MemoryDisk()
  const { audit } = open(disk)
  audit.write('access', { resource: 'a' })
  audit.close()
  const file = disk.open('/audit.log')
  file.write([Buffer.alloc(3 << 20, 'x')], file.sizeBytes())
  file.close()
  open(disk).audit.close()
  expect(verifyAudit(filesOf(disk))).toMatchObject({ problem: null, lastSequence: 3 })
})

test('a power loss at any moment leaves the chain intact, even during a rotation', () => {
  const disk = new MemoryDisk()
  const trace = disk.record()
  const { audit, clock } = open(disk, { bytesMax: 300, filesMax: 2 })
  for (let i = 0; i < 12; i++) {
    audit.write('access', { resource: `topic ${i}` })
    if (i % 4 === 3) clock.advance(1_000)
  }
  const replay = new TraceReplay(trace)
  for (let at = 0; at <= trace.operations.length; at++) {
    replay.advanceTo(at)
    for (const choice of crashChoices(replay.pending.length, 0, at)) {
      // The file system preserves the order of renames, and of appends.
      if (choice.kind === 'only' || choice.kind === 'without') continue
      const image = replay.image(choice)
      open(image, { bytesMax: 300, filesMax: 2 }).audit.close()
      const { problem, lastSequence } = verifyAudit(filesOf(image))
      expect([at, choice, problem, lastSequence > 0]).toEqual([at, choice, null, true])
    }
  }
})

test('old files are deleted, and the remaining ones still verify', () => {
  const disk = new MemoryDisk()
  const { audit } = open(disk, { bytesMax: 300, filesMax: 2 })
  for (let i = 0; i < 50; i++) audit.write('access', { resource: `topic ${i}` })
  const files = filesOf(disk)
  expect(files.map(({ name }) => name)).toEqual(['audit.log.2', 'audit.log.1', 'audit.log'])
  expect(verifyAudit(files).problem).toBeNull()
})

test.each(['/audit.log', '/audit.log.1', '/audit.log.2'])(
  'a held %s postpones the rotation, and drops no event',
  path => {
    const disk = new MemoryDisk({ platform: 'win32' })
    const { audit, counts, clock } = open(disk, { bytesMax: 600, filesMax: 3 })
    const writeEvents = (): void => {
      for (let count = 0; count < 20; count++) {
        audit.write('access', { resource: 'orders' })
        clock.advance(2_000)
      }
    }
    writeEvents()
    const release = disk.hold(path, 'truncate')
    writeEvents()
    expect(disk.sizeOf('/audit.log')).toBeGreaterThan(2_000)
    expect([filesOf(disk).length, verifyAudit(filesOf(disk)).problem]).toEqual([3, null])
    release?.()
    writeEvents()
    expect(disk.sizeOf('/audit.log')).toBeLessThan(1_000)
    expect([filesOf(disk).length, verifyAudit(filesOf(disk)).problem, counts.dropped]).toEqual([4, null, 0])
  }
)
