import { usableMemoryBytes } from '@streambus/metrics'
import { expect, test } from 'vitest'
import { countMaxFor } from '../../src/job-ids/job-ids.ts'

const GIB = 2 ** 30

test("the default limit fits into a third of the machine's memory, or of the container's", () => {
  const countMaxIn = (memoryMax: string): number => {
    const read = (path: string): string | null => (path === '/sys/fs/cgroup/memory.max' ? memoryMax : null)
    return countMaxFor(usableMemoryBytes({ read, memoryBytes: 24 * GIB, processors: 1 }))
  }
  expect([countMaxIn('max'), countMaxIn(String(3 * GIB))]).toEqual([(8 * GIB) / 64, GIB / 64])
})
