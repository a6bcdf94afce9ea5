// A group whose two members have the same client id, and the internal topic that the group brings into being.
import { consumerGroupHeartbeatApi } from '@streambus/protocol'
import { startBroker, type TestBroker } from '@streambus/testkit'
import { Connection, parseBootstrap } from '@streambus/wire-client'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { findChromium, openBrowser } from '../../../tools/chromium.ts'
import { shortMemberId } from '../browser/format.ts'
import { cli } from './changes/admin-client.ts'

const chromium = findChromium()
const POLL = { timeout: 30_000 }
const MEMBER_IDS = ['09232d32-160c-4072-8f37-a67f2480f142', 'sE-G7ysLbXLS1SBbgg98ng']

test('the short id of a classic member skips the client id with which it begins', () => {
  expect(shortMemberId(`shop-billing-${MEMBER_IDS[0]}`)).toBe('09232d32')
})

describe.skipIf(chromium === null)('with two members (needs Chromium)', () => {
  let broker: TestBroker
  let browser: Browser
  let page: Page

  beforeAll(async () => {
    const config = { 'offsets.topic.num.partitions': 5 }
    broker = await startBroker({ memory: true, topics: { orders: { partitions: 3 } }, config })
    await cli(broker, ['group', 'reset-offsets', 'billing', '--topic', 'orders', '--to-earliest', '--execute'])
    const connection = await Connection.open({ address: parseBootstrap(broker.bootstrap)[0]!, clientId: 'shop' })
    for (const memberId of MEMBER_IDS) {
      const member = { groupId: 'billing', memberId, memberEpoch: 0, rebalanceTimeoutMs: 60_000, topicPartitions: [] }
      await connection.send(consumerGroupHeartbeatApi, { ...member, subscribedTopicNames: ['orders'] })
    }
    connection.destroy()
    browser = await openBrowser(chromium ?? '')
    page = await browser.newPage()
  })

  afterAll(async () => {
    await browser.close()
    await broker.stop()
  })

  async function expectPage(address: string, texts: readonly RegExp[]): Promise<void> {
    await page.goto(`${broker.adminUrl}/#/${address}`)
    for (const text of texts) await expect.poll(() => page.innerText('main'), POLL).toMatch(text)
  }

  test('the group page tells them apart as owners, as members and in the timeline', () =>
    expectPage('groups/billing', [
      /orders 0\t.*\tshop 09232d32/,
      /^shop 09232d32\t/m,
      /^shop sE-G7ysL\t/m,
      /shop sE-G7ysL joined/
    ]))

  test('the console counts internal partitions separately', async () => {
    const header = /1 topic \(\+1 internal\), 3 partitions \(\+5 internal\)/
    await expectPage('cluster', [header, /\t3 \(\+5 internal\)\t/, /Total\s+3 \(\+5 internal\)\s+Offline\s+0\s/])
    await expectPage('brokers/0', [/Partitions led\s+3 \(\+5 internal\)/])
  })

  test('cluster status counts them separately, except in its JSON', async () => {
    const text = await cli(broker, ['cluster', 'status'])
    expect(text).toMatch(/1 topic \(\+1 internal\) with 3 partitions \(\+5 internal\).*up +3 \(\+5\) +3 \(\+5\) +0 /s)
    const json: unknown = JSON.parse(await cli(broker, ['cluster', 'status', '--json']))
    expect(json).toMatchObject({ brokers: [{ leads: 8, replicas: 8 }] })
  })
})
