// A scene of the dashboard test: HTTP clients that post records, follow a topic, or stop reading.
import { once } from 'node:events'
import http from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Scene } from '../scene.ts'
import { OUTPUT_BYTES_MAX, repeatUntilCounted, type Stage } from '../stage.ts'

const TOPIC = 'over-http'
/** rate() needs a counter to rise between two scrapes, so the event that creates the series is not enough. */
const ROUNDS = 4
const PAUSE_MS = 1_000
const LARGE_RECORD_BYTES = 8_000_000
/** Their unread responses exceed the memory limit, and the last one has to evict another. */
const STALLED_READERS = Math.ceil(OUTPUT_BYTES_MAX / LARGE_RECORD_BYTES) + 1

async function useGateway(stage: Stage): Promise<void> {
  const url = `${stage.broker.httpUrl}/topics/${TOPIC}`
  const responses: http.IncomingMessage[] = []
  const post = async (body: string): Promise<void> => {
    const response = await fetch(url, { method: 'POST', body })
    const text = await response.text()
    if (!response.ok) throw new Error(`POST ${url}: ${response.status} ${text}`)
  }
  const get = async (accept: string, from: number): Promise<http.IncomingMessage> => {
    const request = http.get(`${url}/partitions/0?from=${from}`, { agent: false, headers: { accept } })
    const [response] = await once(request, 'response')
    // The gateway resets the connection of a client that does not read.
    responses.push(response.on('error', () => {}))
    if (response.statusCode !== 200) throw new Error(`GET ${request.path}: ${response.statusCode}`)
    return response
  }
  const admin = stage.kafka.admin()
  await admin.connect()
  const configEntries = [
    { name: 'max.message.bytes', value: String(2 * LARGE_RECORD_BYTES) },
    // The topic may be placed on the small disk.
    { name: 'compression.type', value: 'zstd' }
  ]
  await admin.createTopics({ topics: [{ topic: TOPIC, numPartitions: 1, configEntries }] })
  try {
    // Each reader gets a record of its own, because the readers of one record share its memory.
    for (let offset = 0; offset < STALLED_READERS; offset++) await post('x'.repeat(LARGE_RECORD_BYTES))
    await repeatUntilCounted(stage, 'streambus_gateway_slow_readers_total', async () => {
      for (let offset = 0; offset < STALLED_READERS; offset++) await get('application/json', offset)
      for (const response of responses.splice(0)) response.destroy()
    })
    const stream = await get('text/event-stream', STALLED_READERS)
    stream.resume()
    for (let round = 0; round < ROUNDS; round++) {
      await post(`round ${round}`)
      await sleep(PAUSE_MS)
    }
  } finally {
    for (const response of responses) response.destroy()
    await admin.deleteTopics({ topics: [TOPIC] })
    await admin.disconnect()
  }
}

export const gatewayScene: Scene = { name: 'HTTP clients that post, follow and stop reading', run: useGateway }
