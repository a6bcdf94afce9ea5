import { readWhole } from '@streambus/base'
import { expect, test } from 'vitest'
import { type IndexFault, type Log, SILENT_LOG_REPORTER } from '../../src/index.ts'
import { append, newDisk, openLog, readAll } from '../helpers.ts'

/** A closed log with several segments, and the index file of its first segment. */
function closedLog() {
  const disk = newDisk()
  const { log } = openLog(disk)
  for (let count = 0; count < 60; count++) append(log, { timestamps: [1000 + count] })
  const end = log.logEndOffset
  expect(log.segmentCount).toBeGreaterThan(2)
  const bytes = readAll(log, 3)
  log.closeClean()
  const faults: IndexFault[] = []
  const reporter = {
    ...SILENT_LOG_REPORTER,
    indexRebuilt: (_path: string, fault: IndexFault) => void faults.push(fault)
  }
  const open = (): Log => openLog(disk, { reporter, cleanStart: true, recoveryPoint: end }).log
  return { disk, bytes, faults, open, index: '/data/orders-0/00000000000000000000.index' }
}

test('a deleted index is reported as missing', () => {
  const { disk, bytes, faults, open, index } = closedLog()
  disk.unlink(index)
  expect(readAll(open(), 3)).toEqual(bytes)
  expect(faults).toEqual(['missing'])
})

test('an index that does not point to batch boundaries is reported as wrong', () => {
  const { disk, bytes, faults, open, index } = closedLog()
  const content = readWhole(disk, index)
  for (let at = 7; at < content.length; at += 8) content.writeUInt8(content.readUInt8(at) ^ 1, at)
  const file = disk.open(index)
  file.write([content], 0)
  file.close()
  expect(readAll(open(), 3)).toEqual(bytes)
  expect(faults.length).toBeGreaterThan(0)
  expect(new Set(faults)).toEqual(new Set(['wrong']))
})
