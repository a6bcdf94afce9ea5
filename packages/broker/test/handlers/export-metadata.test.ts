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

test.each([
  { type: 'config', resource: 'broker', name: '', key: 'ssl.key.password', value: 'secret' },
  {
    type: 'scram-user',
    user: 'u',
    mechanism: 'SCRAM-SHA-256',
    credential: { salt: 'cw==', storedKey: 'aw==', serverKey: 'aw==', iterations: 4096 }
  }
] as const)('without an authorizer and super.users, a secret in a $type record is not exported', async record => {
  const plane = await openDataPlane()
  const commit = () => ({ records: [record], respond: () => true })
  await plane.controller.execute('alter_configs', commit, () => false)
  const reply = plane.inject(exportMetadataApi, 0, { includeRecords: true })
  await plane.settle()
  expect(reply.body).toMatchObject({ errorCode: Errors.CLUSTER_AUTHORIZATION_FAILED.code, records: { length: 0 } })
})
