import { startBroker } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { cli } from './changes/admin-client.ts'
import { HAS_CHROMIUM, startConsoleCluster } from './cluster-fixture.ts'

test.skipIf(!HAS_CHROMIUM)('the Mirrors page shows topics, problems and blockers (needs Chromium)', async () => {
  const fixture = await startConsoleCluster()
  onTestFinished(() => fixture.stop())
  const source = await startBroker({ memory: true })
  onTestFinished(() => source.stop())
  const tab = await fixture.newTab()
  await tab.open('#/mirrors')
  await tab.sees('There are no mirrors.')

  // This cluster already has a topic named single, so that one cannot be copied.
  await cli(source, ['topic', 'create', 'orders', 'single'])
  await cli(fixture.emptyBroker, ['mirror', 'create', 'old', '--from', source.bootstrap, '--topics', 'orders,single'])
  await tab.page.reload()
  await tab.sees('Problems')
  await tab.sees('Promotion is blocked by')
  expect(await tab.page.getByRole('link', { name: 'orders' }).getAttribute('href')).toBe('#/topics/orders')

  await cli(source, ['topic', 'create', 'payments'])
  const standby = ['mirror', 'create', 'dr', '--standby', '--from', source.bootstrap, '--topics', 'payments']
  await cli(fixture.emptyBroker, standby)
  const verdicts = async (): Promise<string> => {
    await tab.page.reload()
    return (await tab.page.getByRole('region', { name: 'dr', exact: true }).textContent()) ?? ''
  }
  await expect.poll(verdicts, { timeout: 60_000, interval: 1_000 }).toMatch(/Failover\s*ready\s*Switch\s*ready/)

  await cli(fixture.emptyBroker, ['mirror', 'delete', 'old', '--yes'])
  await tab.page.reload()
  await tab.sees('orders: read-only, because mirror old was deleted')
  expect(tab.complaints).toEqual([])
})
