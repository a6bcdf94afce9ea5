// The chaos test of each application, as its developer would write it. None of them names a fault.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  type ChaosOptions,
  type ChaosResult,
  type ChaosRun,
  chaos,
  startBroker,
  startCluster,
  type TestBroker,
  type TestCluster
} from '@streambus/testkit'
import { type Consumer, Kafka, logLevel } from 'kafkajs'
import { startPayments } from './payments.ts'
import { runRevenue, type Subtotal } from './revenue.ts'
import { runShipping } from './shipping.ts'

type Brokers = TestBroker | TestCluster
type Scenario = (brokers: Brokers, run: ChaosRun, hasBug: boolean) => Promise<void>

const TOPICS = { payments: { partitions: 2 }, orders: { partitions: 2 }, sales: { partitions: 2 } }
const IDS = Array.from({ length: 40 }, (_, index) => `id-${index}`)
const WAIT = { timeoutMs: 25_000 }

function clientOf({ bootstrap }: Brokers): Kafka {
  const retry = { initialRetryTime: 20, maxRetryTime: 500, retries: 10 }
  return new Kafka({ brokers: bootstrap.split(','), logLevel: logLevel.NOTHING, retry })
}

function consumerOf(brokers: Brokers, { defer, signal }: ChaosRun, groupId: string): Consumer {
  const timeouts = { heartbeatInterval: 10, maxWaitTimeInMs: 50, sessionTimeout: 1_000, rebalanceTimeout: 1_000 }
  // A consumer that crashes while it disconnects would restart forever, and keep the process alive.
  const retry = { retries: 5, restartOnFailure: async () => !signal.aborted }
  const consumer = clientOf(brokers).consumer({ groupId, retry, ...timeouts })
  defer(() => consumer.disconnect())
  return consumer
}

/** By the name of the application's bug. */
export const SCENARIOS = {
  async 'commit before processing'(brokers, run, hasBug) {
    await brokers.produce('orders', IDS)
    const shipped = new Set<string>()
    const ship = async (order: string): Promise<void> => void shipped.add(await sleep(3, order))
    const consumer = consumerOf(brokers, run, 'shipping')
    await runShipping(consumer, ship, hasBug, run.signal)
    await brokers.waitForLag('shipping', { topics: ['orders'], ...WAIT })
    // Gives an application that commits early the time to finish its batch.
    for (let before = -1; shipped.size > before && shipped.size < IDS.length; await sleep(500)) before = shipped.size
    assert.equal(shipped.size, IDS.length, `${IDS.length - shipped.size} orders were not shipped`)
  },

  async 'non-idempotent retry'(brokers, { defer }, hasBug) {
    const payments = await startPayments(clientOf(brokers), hasBug)
    defer(payments.stop)
    for (const id of IDS) await payments.publish(id)
    const published = (await brokers.records<string>('payments')).map(({ value }) => value)
    assert.equal(published.length, IDS.length, `${IDS.length} payments were published as ${published.length} records`)
    assert.deepEqual(new Set(published), new Set(IDS))
  },

  async 'state kept across a rebalance'(brokers, run, hasBug) {
    const database = new Map<number, Subtotal>()
    await runRevenue(consumerOf(brokers, run, 'revenue'), database, hasBug, run.signal)
    for (let sale = 0; sale < 40; sale++) {
      await brokers.produce('sales', { value: '5', partition: sale % 2 })
      await sleep(5)
    }
    await brokers.waitForLag('revenue', { topics: ['sales'], ...WAIT })
    const revenue = [...database.values()].reduce((total, { sum }) => total + sum, 0)
    assert.equal(revenue, 200, `sales of 200 were recorded as ${revenue}`)
  }
} satisfies Record<string, Scenario>

export type Bug = keyof typeof SCENARIOS

export interface Trial extends Omit<ChaosOptions, 'start'> {
  readonly hasBug: boolean
  readonly brokers?: number
}

export function tryApplication(bug: Bug, { hasBug, brokers = 1, ...options }: Trial): Promise<ChaosResult> {
  const setup = { topics: TOPICS, memory: true, config: { 'group.min.session.timeout.ms': 1_000 } }
  const start = (): Promise<Brokers> => (brokers === 1 ? startBroker(setup) : startCluster(brokers, setup))
  return chaos({ ...options, start }, (target, run) => SCENARIOS[bug](target, run, hasBug))
}
