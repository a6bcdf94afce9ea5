import { expect, test } from 'vitest'
import { LazyPatterns } from '../../../src/coordinator/group/consumer/subscription-regex.ts'
import { GroupCoordinator } from '../../../src/coordinator/group/group-coordinator.ts'
import { MetadataState } from '../../../src/metadata/image.ts'

test('an unexpected error in a join fails the request, not the process', async () => {
  const bug = new TypeError('a bug')
  const runtime = { execute: () => Promise.reject(bug) } as unknown as ConstructorParameters<typeof GroupCoordinator>[0]
  const groups = new GroupCoordinator(runtime, {
    topics: new MetadataState(),
    patterns: new LazyPatterns(),
    isUpToDate: async () => true,
    admit: async () => {},
    writeBytesMax: () => 1_000
  })
  const request = { memberId: 'm' } as Parameters<GroupCoordinator['join']>[1]
  await expect(groups.join('g', request)).rejects.toBe(bug)
})
