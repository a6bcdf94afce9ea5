// The Access page with more ACLs than it shows.
import { expect, test } from 'vitest'
import { type AccessFacts, type AccessPage, accessPage } from '../src/access.ts'
import type { BrokerFacts } from '../src/broker-facts.ts'

test('lists the first of many ACLs by name, and counts the matches', async () => {
  const names = Array.from({ length: 2_000 }, (_, index) => `topic ${String((index * 7) % 2_000).padStart(4, '0')}`)
  const rules = names.map(resourceName => ({
    resourceType: 'TOPIC',
    resourceName,
    patternType: 'LITERAL',
    principal: 'User:Ann',
    operation: 'READ',
    host: '*',
    permission: 'ALLOW'
  }))
  const access: AccessFacts = {
    isOn: true,
    superUsers: [],
    allowsUnruled: false,
    operations: [],
    rules: () => rules,
    users: () => [],
    quotas: () => [],
    decide: () => null
  }
  const facts = { brokerId: 1, cluster: () => ({ brokers: [] }), listeners: () => [] } as unknown as BrokerFacts
  const sources = { facts, access: () => access, pause: () => Promise.resolve(), monotonicMs: () => 0 }
  const shown = async (find: string): Promise<AccessPage['rules']> =>
    (JSON.parse((await accessPage(sources, find)).text) as AccessPage).rules
  const all = await shown('user:ann')
  expect([all.found, all.total]).toEqual([2_000, 2_000])
  expect(all.rows.map(({ resourceName }) => resourceName)).toEqual(names.toSorted().slice(0, 200))
  expect(await shown('1234')).toMatchObject({ rows: [{ resourceName: 'topic 1234' }], found: 1, total: 2_000 })
})
