// Calls every API with no ACLs, with all that it requires, and with each of those missing.
import { apiVersionsApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { openDataPlane } from '../data-plane.ts'
import { APIS, casesOf, codesFor, isDenied, ruleFor } from './acl-cases.ts'
import { REQUIRED_ACLS, type ServedApi } from './required-acls.ts'

test('every API that is served has a row', async () => {
  const plane = await openDataPlane()
  const reply = plane.inject(apiVersionsApi, 0, {})
  const served = new Set(reply.body?.apiKeys.map(({ apiKey }) => apiKey))
  const named = [...APIS.values()].filter(({ key }) => served.has(key)).map(({ name }) => name)
  expect(Object.keys(REQUIRED_ACLS).toSorted((a, b) => (a < b ? -1 : 1))).toEqual(
    named.toSorted((a, b) => (a < b ? -1 : 1))
  )
})

test.each(Object.keys(REQUIRED_ACLS) as ServedApi[])('%s is allowed only with its required ACLs', async api => {
  for (const aclCase of casesOf(api)) {
    const codes = await codesFor(api, aclCase.rules)
    expect({ ...aclCase, isDenied: isDenied(codes) }).toEqual(aclCase)
  }
})

test('UndeleteTopic that replaces a topic of another name needs ACLs on both names', async () => {
  const fields = { newName: 'u', replacedId: 'AAAAAAAAAAAAAAAAAAAAAQ' }
  const onNewName = [ruleFor('CREATE TOPIC'), ruleFor('DELETE TOPIC')].map(rule => ({ ...rule, resourceName: 'u' }))
  const rules = [ruleFor('DELETE TOPIC'), ruleFor('READ TOPIC'), ...onNewName]
  expect(isDenied(await codesFor('UndeleteTopic', rules, fields))).toBe(false)
  for (const index of rules.keys())
    expect(isDenied(await codesFor('UndeleteTopic', rules.toSpliced(index, 1), fields))).toBe(true)
})
