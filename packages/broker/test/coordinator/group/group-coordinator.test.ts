import { expect, test } from 'vitest'
import { GroupCoordinator } from '../../../src/coordinator/group/group-coordinator.ts'

test('an unexpected error in a join fails the request, not the process', async () => {
  const bug = new TypeError('a bug')
  const runtime = { execute: () => Promise.reject(bug) } as unknown as ConstructorParameters<typeof GroupCoordinator>[0]
  const groups = new GroupCoordinator(runtime, {} as ConstructorParameters<typeof GroupCoordinator>[1])
  const request = { memberId: 'm' } as Parameters<GroupCoordinator['join']>[1]
  await expect(groups.join('g', request)).rejects.toBe(bug)
})
