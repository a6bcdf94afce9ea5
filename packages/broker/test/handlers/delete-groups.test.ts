import { deleteGroupsApi, Errors, offsetCommitApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { openDataPlane } from '../data-plane.ts'

test.each([
  { version: 2, errorMessage: null },
  { version: 3, errorMessage: expect.stringContaining('missing') }
])('a group that was not deleted has an error message from v3 on: v$version', async ({ version, errorMessage }) => {
  const plane = await openDataPlane()
  await plane.createTopic('t')
  await Promise.all([plane.groups.topic.ensure(), plane.settle()])
  const partitions = [{ partitionIndex: 0, committedOffset: 0, committedMetadata: '' }]
  plane.inject(offsetCommitApi, 8, { groupId: 'g', memberId: '', topics: [{ name: 't', partitions }] })
  await plane.settle()
  const reply = plane.inject(deleteGroupsApi, version, { groupsNames: ['g', 'missing'] })
  await plane.settle()
  expect(reply.body?.results).toEqual([
    { groupId: 'g', errorCode: Errors.NONE.code, errorMessage: null },
    { groupId: 'missing', errorCode: Errors.GROUP_ID_NOT_FOUND.code, errorMessage }
  ])
})
