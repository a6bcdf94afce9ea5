import { Errors } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { deleteAcls } from '../../src/requests/acls.ts'
import type { Sender } from '../../src/requests/sender.ts'

test('a filter fails if the broker could not delete an ACL that it matches', async () => {
  const ok = { errorCode: 0, errorMessage: null }
  const failed = { errorCode: Errors.UNKNOWN_SERVER_ERROR.code, errorMessage: 'not deleted' }
  const filterResults = [[ok], [ok, failed]].map(matchingAcls => ({ ...ok, matchingAcls }))
  const sender = { send: async () => ({ filterResults }) } as unknown as Sender
  expect(await deleteAcls(sender, [])).toMatchObject([ok, failed])
})
