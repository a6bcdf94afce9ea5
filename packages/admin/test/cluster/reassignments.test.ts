import { expect, test } from 'vitest'
import { finalAssignment } from '../../src/cluster/reassignments.ts'

test('the final assignment excludes the replicas that a reassignment is removing', () => {
  const partition = { topic: 't', isInternal: false, leader: 2, inSync: [1, 2, 3] }
  const partitions = [
    { ...partition, index: 0, replicas: [4, 2, 3, 1] },
    { ...partition, index: 1, replicas: [1, 2, 3] }
  ]
  const moves = [{ topic: 't', index: 0, adding: [4], removing: [1] }]
  expect(finalAssignment({ partitions, moves }).map(({ replicas }) => replicas)).toEqual([
    [4, 2, 3],
    [1, 2, 3]
  ])
})
