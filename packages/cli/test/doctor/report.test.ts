// Tests the text report of `streambus doctor`.
import { PassThrough } from 'node:stream'
import { stripVTControlCharacters } from 'node:util'
import type { CheckResult } from '@streambus/admin/doctor'
import { expect, test } from 'vitest'
import { readBuffered } from '../../../../tools/read-buffered.ts'
import { printReport } from '../../src/commands/doctor.ts'
import { Sink } from '../../src/sink.ts'

test('prints a quoted command in a remedy unchanged', () => {
  const wayOut = `check its consumers: streambus group describe 'a"b\\c d'`
  const stream = new PassThrough()
  printReport(new Sink(stream), [{ check: 'groups', state: 'warning', found: 'stopped', wayOut }])
  expect(String(readBuffered(stream))).toContain(`. Check its consumers: streambus group describe 'a"b\\c d'\n`)
})

const FINDINGS: readonly CheckResult[] = [
  { check: 'groups', state: 'warning', found: 'stopped', wayOut: '', cause: 'consumer-stopped', began: 'Began then.' },
  { check: 'admin port', state: 'ok', found: 'responds', wayOut: '' },
  { check: 'heap', state: 'skipped', found: 'unknown', wayOut: '' },
  { check: 'clock', state: 'warning', found: 'ahead', wayOut: '' },
  { check: 'disk', state: 'failed', found: 'full', wayOut: '' }
]

function linesOf(findings: readonly CheckResult[], { isTTY = false, showsAll = false }): string[] {
  const stream = Object.assign(new PassThrough(), { isTTY })
  printReport(new Sink(stream), findings, showsAll)
  return stripVTControlCharacters(String(readBuffered(stream)))
    .trimEnd()
    .split('\n')
}

test('a terminal shows the incidents, the other problems and the skipped checks, and counts the passed ones', () => {
  expect(linesOf(FINDINGS, { isTTY: true })).toEqual([
    'WARNING  groups  stopped',
    '                 Began then.',
    'FAILED   disk    full',
    'WARNING  clock   ahead',
    'skipped  heap    unknown',
    '1 failed, 2 warnings, 1 ok, 1 skipped (--all lists every check)'
  ])
  expect(linesOf(FINDINGS.slice(1, 2), { isTTY: true })).toEqual([
    '0 failed, 0 warnings, 1 ok, 0 skipped (--all lists every check)'
  ])
})

test('a pipe receives one line per check, and --all adds when an incident began', () => {
  const lines = linesOf(FINDINGS, {})
  expect(lines).toEqual([
    'WARNING  groups      stopped',
    'ok       admin port  responds',
    'skipped  heap        unknown',
    'WARNING  clock       ahead',
    'FAILED   disk        full',
    '1 failed, 2 warnings, 1 ok, 1 skipped'
  ])
  for (const isTTY of [false, true]) {
    expect(linesOf(FINDINGS, { isTTY, showsAll: true })).toEqual(lines.toSpliced(1, 0, `${' '.repeat(21)}Began then.`))
  }
})

test('a terminal shows a hint last, and no redundant row', () => {
  const rows: CheckResult[] = [
    { check: 'diagnosis', state: 'ok', found: 'churn', wayOut: 'reuse it', hint: 'connection-churn' },
    { check: 'health', state: 'warning', found: 'full', wayOut: '', isRedundant: true },
    { check: 'disk', state: 'warning', found: 'full', wayOut: '' }
  ]
  expect(linesOf(rows, { isTTY: true })).toEqual([
    'WARNING  disk       full',
    'hint     diagnosis  churn. Reuse it',
    '0 failed, 1 warning, 0 ok, 0 skipped, 1 hint'
  ])
})
