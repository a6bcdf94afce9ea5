// The ACLs are checked for each operation, not once per request, so that a new DENY ends a live tail or a redrive.
import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { committedOffsets } from '../../../src/http/console/coordinator-requests.ts'
import { ConsoleLogs } from '../../../src/http/console/record-store.ts'
import type { HttpAccess } from '../../../src/security/acl/http-access.ts'

function denying(denied: string): HttpAccess {
  const allows: HttpAccess['isAllowed'] = (...request) => request.join(' ') !== denied
  return { isAllowed: allows, wouldAllow: allows, registryRights: () => expect.fail() }
}

test.each<[string, string, (logs: ConsoleLogs) => Promise<unknown>]>([
  ['offsets', 'READ', logs => logs.offsets('t', [0])],
  ['read', 'READ', logs => logs.read({ topic: 't', partition: 0, fromOffset: 0, isReadCommitted: false })],
  ['append', 'WRITE', logs => logs.append({ topic: 't', partition: 0, records: [], producer: null })],
  ['producerPositions', 'WRITE', logs => logs.producerPositions('t', [0], 1)],
  ['readBack', 'WRITE', logs => logs.readBack('t', 0, 0)]
])('%s needs %s on the topic', async (_, operation, run) => {
  const options = { clock: new ManualClock(), settings: () => expect.fail(), running: () => null }
  const logs = new ConsoleLogs(options, denying(`${operation} TOPIC t`))
  await expect(run(logs)).rejects.toThrow(`The ACLs do not allow you to ${operation.toLowerCase()} topic t.`)
})

test('offsets of a group or topic that the caller may not describe look absent', async () => {
  const offsets = ['a', 'b'].map(topic => ({ topic, partition: 0, offset: 1 }))
  const groups = { topic: { partitionCount: 1 } }
  const running = { coordinators: { groups }, data: { router: { one: async () => offsets } } } as never
  expect(await committedOffsets(running, 'g', denying('DESCRIBE TOPIC a'))).toEqual([offsets[1]])
  expect(await committedOffsets(running, 'g', denying('DESCRIBE GROUP g'))).toBeNull()
})
