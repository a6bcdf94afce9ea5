import { setTimeout as sleep } from 'node:timers/promises'
import { startCluster, type TestCluster } from '@streambus/testkit'
import kafkajs from 'kafkajs'
import { afterAll, describe, expect, test, vi } from 'vitest'
import { skip } from '../skip.ts'
import { CLIENTS, type Client, type ClientName } from './clients.ts'
import { expectNoSkip, SCENARIOS, type Scenario } from './scenarios.ts'
import { Stage } from './stage.ts'

// The scenarios mostly wait for commits and rebalances.
vi.setConfig({ maxConcurrency: 24 })

const cluster: TestCluster = await startCluster(3, {
  config: {
    'group.initial.rebalance.delay.ms': 0,
    'group.consumer.min.heartbeat.interval.ms': 500,
    'group.consumer.heartbeat.interval.ms': 500,
    'log.cleaner.backoff.ms': 500
  },
  own: nodeId => ({ config: { 'broker.rack': `rack-${nodeId}` } })
})
const kafka = new kafkajs.Kafka({
  brokers: cluster.bootstrap.split(','),
  logLevel: kafkajs.logLevel.NOTHING,
  retry: { initialRetryTime: 100, maxRetryTime: 1000, retries: 60 }
})
const site = { cluster, kafka }
const NAMES = Object.keys(CLIENTS) as ClientName[]
const clients = new Map<ClientName, Promise<Client | string>>()

afterAll(async () => {
  for (const client of await Promise.all(clients.values())) if (typeof client !== 'string') await client.close()
  await cluster.kill()
})

/** Resolves with a stage, or with the reason why the client cannot run here. */
async function openStage(name: ClientName, scenario: Omit<Scenario, 'run'>): Promise<Stage | string> {
  if (!clients.has(name)) clients.set(name, CLIENTS[name](cluster.bootstrap))
  const client = await (clients.get(name) as Promise<Client | string>)
  if (typeof client === 'string') return client
  const stage = new Stage(site, client, `${scenario.name}-${name}`)
  await stage.createTopic(scenario.topicConfig)
  return stage
}

/** Prints the group's counts, which show the share of unknown records, and stops its applications. */
async function close(stage: Stage): Promise<void> {
  const { fates, exceptions } = await stage.group()
  const counts = Object.entries(fates ?? {}).filter(([, count]) => typeof count === 'number' && count > 0)
  counts.push(['processed', stage.processed.length])
  const reasons = new Set(exceptions?.map(each => `${each.fate}:${each.reason}:${each.client_id}`))
  console.log(`fates of ${stage.name}: ${[...counts.map(each => each.join('=')), ...reasons].join(' ')}`)
  await stage.close()
}

describe.concurrent('fates', () => {
  for (const scenario of SCENARIOS)
    for (const name of (scenario.only ?? NAMES).filter(each => !scenario.except?.includes(each)))
      test(`${scenario.name}, ${name}`, async context => {
        const stage = await openStage(name, scenario)
        if (typeof stage === 'string') skip(context, name, stage)
        try {
          await scenario.run(stage, name)
        } finally {
          await close(stage)
        }
      })
})

// Each broker leads a partition of each topic, and one coordinates the group, so each group sees both failovers.
test.for(['stop', 'kill'] as const)('fates across a %s of each broker', { timeout: 300_000 }, async how => {
  const opened = await Promise.all(NAMES.map(name => openStage(name, { name: `failover-${how}` })))
  const stages = opened.filter(each => typeof each !== 'string')
  const inAll = (step: (stage: Stage) => Promise<unknown>): Promise<unknown> => Promise.all(stages.map(step))
  try {
    await inAll(stage => Promise.all([stage.start(), stage.flow()]).then(() => stage.settled(30)))
    for (const broker of cluster.brokers) {
      await Promise.all([inAll(stage => stage.flow(3)), sleep(400).then(() => broker[how]())])
      await cluster.start()
      await inAll(stage => stage.flow(2))
    }
    await inAll(async stage => {
      await expectNoSkip(stage, 480)
      const { unknown } = (await stage.group()).fates
      await stage.flow()
      expect((await stage.settled(510)).fates).toMatchObject({ finished: 510 - unknown, unknown })
    })
  } finally {
    await cluster.start()
    await inAll(close)
  }
})
