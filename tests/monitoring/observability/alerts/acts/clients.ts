// Acts that make alerts on clients fire: bad connections, and producers with wrong sequences or epochs.
import { connectionScenarios } from '../../../../../tools/drill/connections.ts'
import { mustRun } from '../../../../../tools/drill/run-cli.ts'
import { type Act, drillOn } from '../act.ts'
import { RawClient } from '../raw-client.ts'
import { repeatAtRate } from '../steady.ts'

const CONNECTIONS = 40
const MISTAKES_PER_SECOND = 10

/** The drills of docs/runbooks/README.md. */
const drills: readonly Act[] = connectionScenarios.map(({ name, alerts, run }) => ({
  name,
  alerts,
  async perform(stage) {
    const broker = await stage.startBroker({ config: { 'max.connections': String(CONNECTIONS) } })
    await run(drillOn(broker, stage))
  }
}))

/** Producer 1 writes a valid batch, and then keeps sending the epoch and sequence of `mistake`. */
function wrongProducer(name: string, alert: string, mistake: { epoch: number; sequence: number; error: string }): Act {
  return {
    name,
    alerts: [alert],
    async perform(stage) {
      const { bootstrap } = await stage.startBroker()
      const topic = 'wrong'
      await mustRun(bootstrap, ['topic', 'create', topic])
      const producer = await RawClient.open(bootstrap)
      await producer.send({ topic, producerId: 1, producerEpoch: 5, baseSequence: 0 })
      await repeatAtRate(stage.signal, MISTAKES_PER_SECOND, async () => {
        const { epoch: producerEpoch, sequence: baseSequence, error } = mistake
        const errorName = await producer.send({ topic, producerId: 1, producerEpoch, baseSequence })
        if (errorName !== error) throw new Error(`the mistake is answered with ${errorName}, not ${error}`)
      })
      producer.close()
    }
  }
}

export const clientActs: readonly Act[] = [
  ...drills,
  {
    name: 'a producer that sends no schema ids',
    alerts: ['SchemaValidationErrorsHigh'],
    async perform(stage) {
      const { bootstrap } = await stage.startBroker()
      const topic = 'typed'
      await mustRun(bootstrap, ['topic', 'create', topic, '--config', 'confluent.value.schema.validation=true'])
      const producer = await RawClient.open(bootstrap)
      await repeatAtRate(stage.signal, MISTAKES_PER_SECOND, async () => {
        const errorName = await producer.send({ topic })
        if (errorName !== 'INVALID_RECORD')
          throw new Error(`a record without a schema id is answered with ${errorName}`)
      })
      producer.close()
    }
  },
  wrongProducer('a producer that skips numbers', 'ProducersOutOfOrder', {
    epoch: 5,
    sequence: 100,
    error: 'OUT_OF_ORDER_SEQUENCE_NUMBER'
  }),
  wrongProducer('a producer that was replaced', 'ProducersFenced', {
    epoch: 4,
    sequence: 1,
    error: 'INVALID_PRODUCER_EPOCH'
  })
]
