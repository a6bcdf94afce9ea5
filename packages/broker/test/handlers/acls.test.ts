import {
  createAclsApi,
  type DescribeAclsRequest,
  deleteAclsApi,
  describeAclsApi,
  type Input,
  metadataApi
} from '@streambus/protocol'
import { expect, test } from 'vitest'
import { accessWith } from '../access-harness.ts'
import { type DataPlane, openDataPlane } from '../data-plane.ts'

const ANN = { principal: 'User:ann', host: '*', operation: 3, permissionType: 3 }
const READS_T = { resourceType: 2, resourceName: 't', resourcePatternType: 3, ...ANN }
const READS_ORDERS = { ...READS_T, resourceName: 'orders-', resourcePatternType: 4 }
const ANY = {
  resourceTypeFilter: 1,
  resourceNameFilter: null,
  patternTypeFilter: 1,
  principalFilter: null,
  hostFilter: null,
  operation: 1,
  permissionType: 1
}

async function create(plane: DataPlane, creations: readonly (typeof READS_T)[]) {
  const reply = plane.inject(createAclsApi, 3, { creations: [...creations] })
  await plane.settle()
  return reply.body?.results
}

function namesOf(plane: DataPlane, filter: Partial<Input<DescribeAclsRequest>>): string[] {
  const { body } = plane.inject(describeAclsApi, 3, { ...ANY, ...filter })
  return (body?.resources ?? []).flatMap(({ resourceName, acls }) => acls.map(() => resourceName))
}

test('ACLs are created once, found by filters, and deleted', async () => {
  const plane = await openDataPlane({ accessOf: accessWith() })
  const done = { errorCode: 0, errorMessage: null }
  expect(await create(plane, [READS_T, READS_ORDERS, READS_T])).toEqual([done, done, done])
  expect(await create(plane, [READS_T])).toEqual([done])
  expect(plane.controller.image.acls.size).toBe(2)
  expect(namesOf(plane, {})).toEqual(['t', 'orders-'])
  expect(namesOf(plane, { patternTypeFilter: 4 })).toEqual(['orders-'])
  expect(namesOf(plane, { patternTypeFilter: 2, resourceNameFilter: 'orders-eu' })).toEqual(['orders-'])
  expect(namesOf(plane, { resourceNameFilter: 'orders-eu' })).toEqual([])
  expect(namesOf(plane, { operation: 4 })).toEqual([])
  const reply = plane.inject(deleteAclsApi, 3, {
    filters: [
      { ...ANY, resourceNameFilter: 't' },
      { ...ANY, operation: 99 }
    ]
  })
  await plane.settle()
  const [deleted, rejected] = reply.body?.filterResults ?? []
  expect(deleted).toMatchObject({ errorCode: 0, matchingAcls: [{ resourceName: 't', principal: 'User:ann' }] })
  expect(rejected).toMatchObject({ errorCode: 42, matchingAcls: [] })
  expect(namesOf(plane, {})).toEqual(['orders-'])
  plane.disk.kill()
  const again = await openDataPlane({ disk: plane.disk, accessOf: accessWith() })
  expect(namesOf(again, {})).toEqual(['orders-'])
})

test.each([
  [{ operation: 1 }, 'operation 1 is not valid in an ACL'],
  [{ permissionType: 1 }, 'permission 1 is not valid in an ACL'],
  [{ resourcePatternType: 2 }, 'pattern type 2 is not valid in an ACL'],
  [{ resourceName: '' }, 'the resource name is empty'],
  [{ resourceType: 4 }, 'the only name for the CLUSTER resource is kafka-cluster'],
  [{ principal: 'ann' }, 'principal "ann" has no type'],
  [{ host: 'db.example' }, 'host "db.example" is neither an IP address nor *'],
  [{ host: '10.0.0.0/8' }, 'neither an IP address nor *']
])('an ACL with %o is rejected: %s', async (part, message) => {
  const plane = await openDataPlane({ accessOf: accessWith() })
  const results = await create(plane, [{ ...READS_T, ...part }, READS_ORDERS])
  expect(results).toMatchObject([{ errorCode: 42, errorMessage: expect.stringContaining(message) }, { errorCode: 0 }])
})

test('a client without Describe does not learn that a topic exists', async () => {
  const plane = await openDataPlane({ accessOf: accessWith() })
  await plane.createTopic('t')
  await plane.createTopic('secret')
  await create(plane, [READS_T])
  plane.who.principal = 'User:ann'
  const all = plane.inject(metadataApi, 12, { topics: null, allowAutoTopicCreation: false })
  expect(all.body?.topics.map(({ name }) => name)).toEqual(['t'])
  const named = ['t', 'secret', 'none'].map(name => ({ name }))
  const some = plane.inject(metadataApi, 12, { topics: named, allowAutoTopicCreation: true })
  await plane.settle()
  expect(some.body?.topics.map(topic => [topic.name, topic.errorCode, topic.partitions.length])).toEqual([
    ['t', 0, 1],
    ['secret', 29, 0],
    ['none', 29, 0]
  ])
  expect(plane.controller.image.topicByName('none')).toBeUndefined()
})
