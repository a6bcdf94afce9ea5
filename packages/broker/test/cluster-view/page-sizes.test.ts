// Tests the size of paged RPC messages: one above 64 MiB resets the connection that also carries Raft's heartbeats.
import { expect, test } from 'vitest'
import { fromLeaders } from '../../src/cluster-view/broker-calls.ts'
import { viewServices } from '../../src/cluster-view/view-services.ts'
import { FakeBrokerView, groupLag } from '../observability/fake-broker-view.ts'

const IDS = Array.from({ length: 100 }, (_, at) => `${at}`.padEnd(30_000, 'g'))
const PAGE_LENGTH_MAX = 1_500_000

test('requests to a leader stay small with long group ids', async () => {
  const image = { topicByName: () => ({ partitions: [{ leader: 1, replicas: [1] }] }) }
  const queries = IDS.map(group => ({ group, topic: 't', partition: 0 }))
  const results = await fromLeaders(image, queries, async (_, page) => {
    expect(JSON.stringify(page).length).toBeLessThan(PAGE_LENGTH_MAX)
    return page.map(({ group }) => Number.parseInt(group, 10))
  })
  expect(results).toEqual([...IDS.keys()])
})

test("a coordinator's pages stay small with long group ids", async () => {
  const view = new FakeBrokerView()
  view.groupLags = IDS.map(groupLag)
  const services = viewServices({ view, checks: async () => [], traffic: () => null })
  let count = 0
  let after: string | null = null
  do {
    const page = await services.listGroupLags(after)
    expect(JSON.stringify(page).length).toBeLessThan(PAGE_LENGTH_MAX)
    count += page!.items.length
    after = page!.nextAfter
  } while (after !== null)
  expect(count).toBe(IDS.length)
})
