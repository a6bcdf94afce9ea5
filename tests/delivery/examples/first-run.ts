// What a newcomer tries first: each example against a new broker, with `--secure`, and with no broker.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { freePort } from '@streambus/testkit'
import { sampleOutput, secureExports } from './readme.ts'
import { fails, programsOf, recordsOf, type Stage, stop, untilReceived, withFreshBroker } from './stage.ts'

const DEFAULT_COUNT = 10

type Programs = ReturnType<typeof programsOf>

async function produceThenConsume({ producer, consumer }: Programs): Promise<string> {
  const sender = producer()
  await sender.completed()
  assert.equal(recordsOf(sender).length, DEFAULT_COUNT)
  const receiver = consumer()
  await untilReceived([receiver], recordsOf(sender))
  await stop(receiver)
  assert.deepEqual(recordsOf(receiver), recordsOf(sender))
  return receiver.output
}

export async function producerFirst(stage: Stage): Promise<void> {
  for (const example of stage.examples) {
    await withFreshBroker(stage, '', async BOOTSTRAP => {
      const output = await produceThenConsume(programsOf(stage, example, { BOOTSTRAP }))
      assert.ok(output.includes(sampleOutput().replaceAll('from node', `from ${example.language}`)), output)
    })
  }
}

export async function consumerFirst(stage: Stage): Promise<void> {
  for (const example of stage.examples) {
    await withFreshBroker(stage, '', async BOOTSTRAP => {
      const { producer, consumer } = programsOf(stage, example, { BOOTSTRAP })
      const receiver = consumer()
      await receiver.untilPrinted(/^reading greetings in group/m)
      // Longer than group.initial.rebalance.delay.ms, so that the consumer joins before the first record exists.
      await sleep(5_000)
      const sender = producer()
      await sender.completed()
      await untilReceived([receiver], recordsOf(sender))
      await stop(receiver)
      assert.deepEqual(recordsOf(receiver), recordsOf(sender))
    })
  }
}

export async function secure(stage: Stage): Promise<void> {
  for (const example of stage.examples) {
    await withFreshBroker(stage, '--secure', async BOOTSTRAP => {
      const programs = (change: string): Programs =>
        programsOf(stage, example, { BOOTSTRAP }, `${secureExports()}\n${change}`)
      await produceThenConsume(programs(''))
      const wrongPassword = programs('SASL_PASSWORD=wrong')
      await Promise.all([
        fails(wrongPassword.producer(), /authentication/i),
        fails(wrongPassword.consumer(), /authentication/i),
        fails(programs('unset TLS_CA_FILE SASL_USERNAME').producer(), /cannot connect to/)
      ])
    })
  }
}

export async function noBroker(stage: Stage): Promise<void> {
  const BOOTSTRAP = `127.0.0.1:${await freePort()}`
  for (const example of stage.examples) {
    const { producer, consumer } = programsOf(stage, example, { BOOTSTRAP })
    const reason = new RegExp(`cannot connect to ${BOOTSTRAP}`)
    await Promise.all([fails(producer(), reason), fails(consumer(), reason)])
  }
}
