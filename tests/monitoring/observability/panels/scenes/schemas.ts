// Scenes of the dashboard test: schemas that are registered, rejected and looked up, and records that lack one.
import { setTimeout as sleep } from 'node:timers/promises'
import type { Scene } from '../scene.ts'
import { requestAdmin, type Stage } from '../stage.ts'

/** rate() needs a counter to rise between two scrapes, so the event that creates the series is not enough. */
const ROUNDS = 6
const PAUSE_MS = 1_000
const TOPIC = 'typed'

async function useSchemas(stage: Stage): Promise<void> {
  const { kafka, say } = stage
  const send = async (method: string, path: string, body?: object): Promise<void> => {
    await requestAdmin(stage, path, { method, ...(body === undefined ? {} : { body: JSON.stringify(body) }) })
  }
  const validated = [{ name: 'streambus.value.schema.validation', value: 'payload' }]
  const admin = kafka.admin()
  await admin.connect()
  await admin.createTopics({ topics: [{ topic: TOPIC, configEntries: validated }] })
  await admin.disconnect()
  const producer = kafka.producer({ retry: { retries: 0 } })
  await producer.connect()
  const isAccepted = async (value: Buffer): Promise<boolean> =>
    producer.send({ topic: TOPIC, messages: [{ value }] }).then(
      () => true,
      () => false
    )
  await send('POST', `/subjects/${TOPIC}-value/versions`, { schema: '"string"' })
  for (let round = 0; round < ROUNDS; round++) {
    await send('POST', `/subjects/round-${round}/versions`, {
      schema: `{"type": "fixed", "name": "F", "size": ${round}}`
    })
    for (const schema of ['"string"', '"int"'])
      await send('POST', `/compatibility/subjects/${TOPIC}-value/versions/latest`, { schema })
    for (const id of [1, 999]) await send('GET', `/schemas/ids/${id}`)
    // The first record has a schema id and a one-letter string. The second has no schema id.
    const [good, bad] = [await isAccepted(Buffer.from([0, 0, 0, 0, 1, 2, 97])), await isAccepted(Buffer.from('a'))]
    if (!good || bad)
      say(`a record with a schema was ${good ? 'taken' : 'refused'}, one without ${bad ? 'taken' : 'refused'}`)
    await sleep(PAUSE_MS)
  }
  await producer.disconnect()
}

export const schemaScenes: readonly Scene[] = [{ name: 'schemas, and records without them', run: useSchemas }]
