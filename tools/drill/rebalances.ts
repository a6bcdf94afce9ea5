// The alert drill in which a consumer group keeps rebalancing.
import { type DrillContext, pause, type Scenario } from './scenario.ts'

const TOPIC = 'alert-drill'
const GROUP = 'alert-drill-storm'
/** Each cycle causes two rebalances: one join and one leave. */
const CYCLE_MS = 30_000

/** One group member joins and leaves every `cycleMs`, while another stays in the group. */
export async function churnMember(stage: DrillContext, cycleMs: number): Promise<void> {
  const { Kafka, logLevel } = await import('kafkajs')
  const kafka = new Kafka({ brokers: stage.bootstrap.split(','), logLevel: logLevel.NOTHING })
  const join = async (): Promise<{ leave(): Promise<void> }> => {
    // A KafkaJS consumer learns of a rebalance from a heartbeat, and sends heartbeats only between fetches.
    const paceMs = Math.min(3_000, cycleMs / 5)
    const consumer = kafka.consumer({ groupId: GROUP, heartbeatInterval: paceMs, maxWaitTimeInMs: paceMs })
    await consumer.connect()
    await consumer.subscribe({ topic: TOPIC })
    await consumer.run({ eachMessage: () => Promise.resolve() })
    return { leave: () => consumer.disconnect() }
  }
  const admin = kafka.admin()
  await admin.connect()
  await admin.createTopics({ topics: [{ topic: TOPIC }] })
  const staying = await join()
  try {
    while (!stage.signal.aborted) {
      const restless = await join()
      await pause(cycleMs / 2, stage.signal)
      await restless.leave()
      await pause(cycleMs / 2, stage.signal)
    }
  } finally {
    await staying.leave()
    await admin.deleteGroups([GROUP])
    await admin.deleteTopics({ topics: [TOPIC] })
    await admin.disconnect()
  }
}

export const rebalanceScenario: Scenario = {
  name: 'rebalances',
  alerts: ['RebalanceStorm'],
  does: 'has a member of a group leave and come back twice a minute',
  needs: [],
  minutes: 15,
  run: stage => churnMember(stage, CYCLE_MS)
}
