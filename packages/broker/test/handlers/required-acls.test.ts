// Every API, asked by somebody without rights, with all that its row names, and with each of those missing.
import { apiVersionsApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { openDataPlane } from '../data-plane.ts'
import { REQUIRED_ACLS, type ServedApi } from './required-acls.ts'
import { APIS, codesFor, isDenied, questionsOf } from './rights-questions.ts'

test('every API that is served has a row', async () => {
  const plane = await openDataPlane()
  const reply = plane.inject(apiVersionsApi, 0, {})
  const served = new Set(reply.body?.apiKeys.map(({ apiKey }) => apiKey))
  const named = [...APIS.values()].filter(({ key }) => served.has(key)).map(({ name }) => name)
  expect(Object.keys(REQUIRED_ACLS).toSorted((a, b) => (a < b ? -1 : 1))).toEqual(
    named.toSorted((a, b) => (a < b ? -1 : 1))
  )
})

test.each(Object.keys(REQUIRED_ACLS) as ServedApi[])(
  '%s is answered to those who have its rights, and to nobody else',
  async api => {
    for (const question of questionsOf(api)) {
      const codes = await codesFor(api, question.rules)
      expect({ ...question, isDenied: isDenied(codes) }).toEqual(question)
    }
  }
)
