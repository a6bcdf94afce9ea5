// Acts that make consumer group alerts fire: growing lag, lost records and constant rebalances.
import { setTimeout as sleep } from 'node:timers/promises'
import type { SpawnedBroker } from '@streambus/testkit'
import { churnMember } from '../../../../../tools/drill/rebalances.ts'
import { mustRun } from '../../../../../tools/drill/run-cli.ts'
import { untilAborted } from '../../../../../tools/drill/scenario.ts'
import { type Act, drillOn, type Stage } from '../act.ts'
import { RawClient } from '../raw-client.ts'
import { repeatAtRate } from '../steady.ts'

/** One more than HighConsumerLag allows. */
const RECORDS = 10_001
const COMMIT_PER_SECOND = 1
/** The coordinator's commit window keeps only commits that are at least 6.7 s apart. */
const COMMIT_PAUSE_MS = 7_000
const GROWTH = 200
const REBALANCE_CYCLE_MS = 1_000
const MINUTE_MS = 60_000

/** Creates a topic and a group called `name`. The group lags by `records` records that are `ageMs` old. */
async function fallBehind(broker: SpawnedBroker, name: string, records: number, ageMs: number): Promise<RawClient> {
  await mustRun(broker.bootstrap, ['topic', 'create', name])
  let producer = await RawClient.open(broker.bootstrap)
  await producer.send({ topic: name, records, bytes: 10, timestamp: Date.now() - ageMs })
  if (ageMs > 0) {
    // The time lag counts from a record's arrival. Only a restart makes the broker take its timestamp for that.
    producer.close()
    await broker.terminate()
    await broker.start()
    producer = await RawClient.open(broker.bootstrap)
  }
  // The diagnosis waits 15 minutes for a group without members, unless several commits have shown its commit interval.
  await commitStart(broker, name)
  for (let count = 0; count < 2; count++) {
    await sleep(COMMIT_PAUSE_MS)
    await commitStart(broker, name)
  }
  return producer
}

async function commitStart({ bootstrap }: SpawnedBroker, group: string): Promise<void> {
  await mustRun(bootstrap, ['group', 'reset-offsets', group, '--topic', group, '--to-earliest', '--execute'])
}

async function deleteGroup({ bootstrap }: SpawnedBroker, group: string): Promise<void> {
  await mustRun(bootstrap, ['group', 'delete', group, '--yes', '--if-exists'])
}

/** A group without members lags by many old records, and keeps committing the same offset. */
async function stayBehind(stage: Stage, ageMs: number): Promise<void> {
  const broker = await stage.startBroker()
  const producer = await fallBehind(broker, 'behind', RECORDS, ageMs)
  await repeatAtRate(stage.signal, COMMIT_PER_SECOND, () => commitStart(broker, 'behind'))
  producer.close()
  await deleteGroup(broker, 'behind')
}

export const groupActs: readonly Act[] = [
  {
    name: 'a group that is ten minutes behind',
    alerts: ['HighConsumerLag', 'ConsumerLagSecondsHigh/warning', 'ConsumerGroupStalled'],
    // The broker reports the group as stalled after a minute of such commits.
    perform: stage => stayBehind(stage, 10 * MINUTE_MS)
  },
  {
    name: 'a group that is an hour behind',
    alerts: ['ConsumerLagSecondsHigh/critical'],
    perform: stage => stayBehind(stage, 60 * MINUTE_MS)
  },
  {
    name: 'a group that falls behind further and further',
    alerts: ['ConsumerLagGrowing', 'ConsumerGroupEmptyWithLag', 'Incident/warning'],
    async perform(stage) {
      const broker = await stage.startBroker()
      const producer = await fallBehind(broker, 'slower', RECORDS, 0)
      await repeatAtRate(stage.signal, 4, () => producer.send({ topic: 'slower', records: GROWTH, bytes: 10 }))
      producer.close()
      await deleteGroup(broker, 'slower')
    }
  },
  {
    name: 'records that are deleted before they are read',
    alerts: ['ConsumerDataLossRisk'],
    async perform(stage) {
      const broker = await stage.startBroker({ config: { 'log.retention.ms': '1800000', 'log.roll.ms': '60000' } })
      const producer = await fallBehind(broker, 'losing', 100, 0)
      await untilAborted(stage.signal)
      producer.close()
      await deleteGroup(broker, 'losing')
    }
  },
  {
    name: 'records that were deleted before they were read',
    alerts: ['ConsumerRecordsLost'],
    async perform(stage) {
      const broker = await stage.startBroker({ config: { 'log.retention.check.interval.ms': '1000' } })
      const producer = await fallBehind(broker, 'lost', 100, 0)
      await mustRun(broker.bootstrap, ['topic', 'alter', 'lost', '--config', 'retention.ms=1000'])
      await untilAborted(stage.signal)
      producer.close()
      await deleteGroup(broker, 'lost')
    }
  },
  {
    name: 'a group whose members come and go',
    alerts: ['RebalanceStorm'],
    async perform(stage) {
      const broker = await stage.startBroker({ config: { 'group.initial.rebalance.delay.ms': '0' } })
      await churnMember(drillOn(broker, stage), REBALANCE_CYCLE_MS)
    }
  }
]
