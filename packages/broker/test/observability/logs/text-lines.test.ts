import { expect, test } from 'vitest'
import { createPinoLog, type LogFormat } from '../../../src/observability/logs/pino-log.ts'
import { ManualClock } from '../manual-clock.ts'

function written(format: LogFormat) {
  const lines: string[] = []
  const { log } = createPinoLog({
    level: 'info',
    destination: { write: line => void lines.push(line) },
    format,
    clock: new ManualClock(),
    version: '0.1.0',
    environment: 'test',
    brokerId: 7,
    clusterId: () => null
  })
  return { log, lines }
}

test('a text line has the time, level, message and fields', () => {
  const { log, lines } = written('text')
  log.warn('a disk is nearly full', { event: 'disk_space_low', log_dir: '/srv/my data', free_bytes: 12 })
  expect(lines).toHaveLength(1)
  expect(lines[0]).toMatch(
    /^\d\d:\d\d:\d\d\.000 WARN {2}a disk is nearly full log_dir="\/srv\/my data" free_bytes=12\n$/
  )
})

test('terminal output differs only in its colours', () => {
  const [plain, coloured] = [written('text'), written('coloured text')]
  for (const { log } of [plain, coloured]) log.info('ready', { port: 1 })
  const escape = String.fromCharCode(27)
  expect(plain.lines[0]).not.toContain(escape)
  expect(coloured.lines[0]).toContain(`${escape}[32mINFO`)
  expect(coloured.lines[0]?.replaceAll(new RegExp(`${escape}\\[\\d+m`, 'g'), '')).toBe(plain.lines[0])
})

test('a bug has a stack trace, a system error has none, and a failed start is omitted', () => {
  const { log, lines } = written('text')
  log.error('a request handler failed', { err: new RangeError('too far') })
  expect(lines[0]).toMatch(/ERROR a request handler failed\n {4}RangeError: too far\n {4}at /)
  log.error('no room', { err: Object.assign(new Error('ENOSPC: no space left'), { code: 'ENOSPC' }) })
  expect(lines[1]).toMatch(/no room\n {4}Error: ENOSPC: no space left\n$/)
  log.error('the broker cannot start', { event: 'broker_not_started' })
  expect(lines).toHaveLength(2)
})

test('client input can neither begin a line nor move the cursor', () => {
  const { log, lines } = written('text')
  log.info('client said', { client_id: 'a\n18:00 FATAL', other: '\u001b[2J', err: new Error('x\r\u001b[2Jy') })
  const [first = '', ...rest] = (lines[0] ?? '').trimEnd().split('\n')
  expect(first).toContain('client_id="a\\n18:00 FATAL"')
  expect(rest.every(line => line.startsWith('    '))).toBe(true)
  for (const control of ['\r', '\u001b']) expect(lines[0]).not.toContain(control)
})
