import { startBroker } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'

test('Broker.parts keeps its released names', async () => {
  const started = await startBroker({ memory: true })
  onTestFinished(() => started.stop())
  const parts = started.broker.parts!
  expect(parts.upkeep.cleaner).toBe(parts.maintenance.cleaner)
  expect(parts.desk.describeQuorum).toBeTypeOf('function')
  expect(await parts.coordinators.groups.lag.all()).toEqual([])
  expect([...parts.partitions.damaged()]).toEqual([])
})
