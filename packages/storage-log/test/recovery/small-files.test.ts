import { readWhole, replaceWhole } from '@streambus/base'
import { describe, expect, test } from 'vitest'
import type { MemoryDisk } from '../../../testkit/src/memory-disk.ts'
import { type Log, LogDirectory } from '../../src/index.ts'
import { append, DIRECTORY, newDisk, openLog, readAll } from '../helpers.ts'
import { compact, flipBit, removeFiles, storedLog } from './damaged-logs.ts'

const RECORDS = 24

function open(disk: MemoryDisk): { home: LogDirectory; log: Log } {
  const home = LogDirectory.open(disk, '/data')
  const { log } = openLog(disk, { cleanStart: home.cleanStart, ...home.checkpointOf('orders', 0) })
  return { home, log }
}

/** Several segments, leader epochs and producers, and a log start inside a segment. */
function stopped(isClean: boolean): { disk: MemoryDisk; expected: unknown } {
  const disk = newDisk()
  const { home, log } = open(disk)
  for (let i = 0; i < RECORDS; i++) {
    const producer = { producerId: i % 3, producerEpoch: 0, baseSequence: Math.floor(i / 3) }
    const leaderEpoch = 2 * Math.floor(i / 7)
    append(log, { timestamps: [1000 + i], valueBytes: 300, ...producer }, { leaderEpoch, origin: 'client' })
  }
  log.deleteRecordsBefore(6)
  log.applyRetention(0)
  const expected = resultsOf(log)
  log.closeClean()
  home.saveCheckpoints([{ topic: 'orders', partition: 0, recoveryPoint: RECORDS, logStartOffset: 6 }])
  if (isClean) home.markClean(1)
  disk.kill()
  return { disk, expected }
}

function resultsOf(log: Log): unknown {
  const offsets = Array.from({ length: RECORDS - 6 }, (_, i) => 6 + i)
  return {
    range: [log.logStartOffset, log.logEndOffset],
    lost: log.lostRanges,
    latestEpoch: log.latestEpoch,
    epochs: offsets.map(offset => log.epochOf(offset)),
    epochEnds: [0, 1, 2, 3, 4, 5, 6, 7].map(epoch => log.endOffsetForEpoch(epoch)),
    times: offsets.map(offset => log.offsetForTimestamp(1000 + offset)),
    producers: Array.from(log.activeProducers(), ({ producerId }) => producerId).sort((a, b) => a - b),
    records: readAll(log).toString('base64')
  }
}

function corruptionsOf(sizeBytes: number): ((disk: MemoryDisk, path: string) => void)[] {
  const positions = sizeBytes === 0 ? [] : [0, 0.3, 0.6, 0.99].map(share => Math.floor(share * sizeBytes))
  return [
    (disk, path) => disk.unlink(path),
    (disk, path) => replaceWhole(disk, path, Buffer.alloc(sizeBytes)),
    (disk, path) => replaceWhole(disk, path, Buffer.alloc(sizeBytes + 5, 0xff)),
    ...positions.flatMap(at => [
      (disk: MemoryDisk, path: string) => flipBit(disk, path, at * 8 + (at % 8)),
      (disk: MemoryDisk, path: string) => replaceWhole(disk, path, readWhole(disk, path).subarray(0, at))
    ])
  ]
}

describe.for([true, false])('after a stop (clean: %s)', isClean => {
  const { disk: listed } = stopped(isClean)
  const paths = ['/data', DIRECTORY].flatMap(directory =>
    listed.list(directory).flatMap(({ name, isDirectory }) => (isDirectory ? [] : [`${directory}/${name}`]))
  )

  test('no corruption of one index, snapshot or checkpoint changes a result, also after another restart', () => {
    for (const path of paths.filter(each => !each.endsWith('.log'))) {
      for (const [kind, corruption] of corruptionsOf(listed.sizeOf(path) ?? 0).entries()) {
        const { disk, expected } = stopped(isClean)
        corruption(disk, path)
        expect(resultsOf(open(disk).log), `${path}, damage ${kind}`).toEqual(expected)
        disk.kill()
        expect(resultsOf(open(disk).log), `${path}, damage ${kind}, restarted`).toEqual(expected)
      }
    }
  })
})

test('a compacted log keeps its epoch history without its checkpoint, also after a truncation', () => {
  const history = (log: Log) => Array.from({ length: log.logEndOffset }, (_, offset) => log.epochOf(offset))
  for (const endOffset of [40, 15]) {
    const disk = storedLog(compact)
    const { log } = openLog(disk)
    log.truncateTo(endOffset)
    for (let i = 0; i < 20; i++) append(log, {}, { leaderEpoch: 9, origin: 'client' })
    disk.kill()
    removeFiles(disk, /^leader-epoch-checkpoint$/)
    expect(history(openLog(disk).log)).toEqual(history(log))
  }
})
