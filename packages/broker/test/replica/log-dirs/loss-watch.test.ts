import { DiskError } from '@streambus/base'
import { ManualClock, MemoryDisk } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { ActiveReplicas } from '../../../src/replica/active-replicas.ts'
import type { DirectoryState } from '../../../src/replica/log-dirs/directory-state.ts'
import { LossWatch } from '../../../src/replica/log-dirs/loss-watch.ts'
import type { Replica } from '../../../src/replica/replica.ts'

const directory = { path: '/data', isStalled: false } as DirectoryState

function watchOf(replicas: readonly Replica[], error: DiskError | null = null): LossWatch {
  const disk = new MemoryDisk()
  disk.makeDirectory('/data')
  return new LossWatch({
    disk,
    home: { directory: '/data/__cluster_metadata', logDirectory: '/data' },
    metadataLog: () => null,
    createWorklist: () => new ActiveReplicas(new ManualClock(), () => replicas).worklist(),
    testWriteError: () => error
  })
}

test.for([
  ['EIO', true],
  ['EROFS', true],
  ['EMFILE', false],
  ['ENOSPC', false],
  ['EACCES', false]
] as const)('a test write that fails with %s stops the broker: %s', ([code, isFatal]) => {
  const error = new DiskError({ code, operation: 'write', path: '/data/.health' })
  expect(watchOf([], error).findFailure([directory])).toBe(isFatal ? error : null)
})

test('a check continues with the logs that the previous one left out', () => {
  let count = 0
  const activeSegment = { checkStored: (): void => void count++ }
  const watch = watchOf(Array.from({ length: 501 }, () => ({ directory, log: { activeSegment } }) as Replica))
  expect([1, 2, 3].map(() => watch.findFailure([directory]) ?? count)).toEqual([500, 501, 501])
})
