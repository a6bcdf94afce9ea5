import { Errors, exportMetadataApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { openDataPlane } from '../data-plane.ts'

test.each([
  ['', 'NONE'],
  ['User:ANONYMOUS', 'NONE'],
  ['User:admin', 'CLUSTER_AUTHORIZATION_FAILED']
] as const)('without an authorizer and with super.users=%j an anonymous export gets %s', async (users, error) => {
  const plane = await openDataPlane({ brokerSettings: { 'super.users': users } })
  const reply = plane.inject(exportMetadataApi, 0, { includeRecords: true })
  await plane.settle()
  expect([reply.body?.errorCode, reply.body?.records.length === 0]).toEqual([Errors[error].code, error !== 'NONE'])
})
