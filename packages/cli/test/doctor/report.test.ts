// Tests the text report of `streambus doctor`.
import { PassThrough } from 'node:stream'
import { expect, test } from 'vitest'
import { printReport } from '../../src/commands/doctor.ts'
import { Sink } from '../../src/sink.ts'

test('prints a quoted command in a remedy unchanged', () => {
  const wayOut = `check its consumers: streambus group describe 'a"b\\c d'`
  const stream = new PassThrough()
  printReport(new Sink(stream), [{ check: 'groups', state: 'warning', found: 'stopped', wayOut }])
  expect(String(stream.read())).toContain(`. Check its consumers: streambus group describe 'a"b\\c d'\n`)
})
