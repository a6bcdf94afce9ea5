import { expect, test } from 'vitest'
import { bytesToRecover, LOG_CONFIG_DEFAULTS } from '../../src/index.ts'
import { append, DIRECTORY, newDisk, openLog } from '../helpers.ts'

const BATCHES = 12
const BATCH_BYTES = 500_000

test('crash recovery reads what came after the checkpoint, and all of a log without index files', () => {
  const disk = newDisk()
  const { log } = openLog(disk, { config: LOG_CONFIG_DEFAULTS })
  for (let i = 0; i < BATCHES; i++) append(log, { valueBytes: BATCH_BYTES })
  const { sizeBytes } = log
  const bytes = (recoveryPoint: number) => bytesToRecover(disk, DIRECTORY, recoveryPoint) / sizeBytes
  expect(bytes(BATCHES)).toBe(1)
  log.saveCaches()
  expect(bytes(BATCHES)).toBeCloseTo(1 / BATCHES)
  expect(bytes(BATCHES / 2)).toBeCloseTo(7 / BATCHES)
  expect(bytes(0)).toBe(1)
  // Without a snapshot, all batches must be replayed for the producer state.
  for (const { name } of disk.list(DIRECTORY)) if (name.endsWith('.snapshot')) disk.unlink(`${DIRECTORY}/${name}`)
  expect(bytes(BATCHES)).toBe(1)
})
