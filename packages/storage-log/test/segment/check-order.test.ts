import { withFile } from '@streambus/base'
import { expect, test } from 'vitest'
import { LogCorrupt } from '../../src/index.ts'
import { append, DIRECTORY, newDisk, openLog } from '../helpers.ts'

const FIRST_SEGMENT = `${DIRECTORY}/00000000000000000000`

test.each([2, 3, 4, 5])('a low base offset of batch %i shows at each of its offsets after an index rebuild', index => {
  const disk = newDisk()
  const { log } = openLog(disk)
  const positions: number[] = []
  while (log.segmentCount === 1) {
    positions.push(log.activeSegment.sizeBytes)
    append(log, { timestamps: [1, 2, 3] })
  }
  log.closeClean()
  withFile(disk, `${FIRST_SEGMENT}.log`, {}, file => file.write([Buffer.alloc(8)], positions[index] ?? 0))
  disk.unlink(`${FIRST_SEGMENT}.index`)
  const reopened = openLog(disk, { cleanStart: true }).log
  for (const delta of [0, 1, 2]) expect(() => reopened.checkOrder(3 * index + delta)).toThrow(LogCorrupt)
  expect(() => reopened.checkOrder(1)).not.toThrow()
})
