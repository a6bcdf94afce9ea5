// Measures how long a producer on another topic waits while the largest allowed schemas are registered and compared.
import { BrokerProcess } from '../broker-process.ts'
import { type Figures, record } from '../figures.ts'
import { runLatency } from '../latency.ts'
import { createTopic } from '../topics.ts'
import { RegistryClient } from './registry-client.ts'

/** The size of the largest schema as stored in `_schemas`, just below the default `max.message.bytes`. */
export const LARGEST_BYTES = 1_040_000
export const WAIT_MS_MAX = 50

const LOAD = { topic: 'other', acks: -1, recordBytes: 100, perSecond: 0, count: 200, warmUpCount: 0 } as const

/** Each version has one more field than the one before, and is compatible with it. */
const SCHEMAS: Readonly<Record<string, (names: readonly string[]) => string>> = {
  AVRO: names =>
    JSON.stringify({ type: 'record', name: 'R', fields: names.map(name => ({ name, type: 'int', default: 0 })) }),
  JSON: names =>
    JSON.stringify({
      type: 'object',
      additionalProperties: false,
      properties: Object.fromEntries(names.map(name => [name, { type: 'string' }]))
    }),
  PROTOBUF: names =>
    `syntax = "proto3";\n\nmessage M {\n${names.map((name, n) => `  int32 ${name} = ${100_000 + n};\n`).join('')}}\n`
}

function namesOf(count: number): string[] {
  return Array.from({ length: count }, (_, n) => `f${100_000 + n}`)
}

/** Resolves with the highest produce latency. The one-time loading of the registry's code is reported separately. */
export async function measureStall(schemaBytes: number, figures: Figures): Promise<number> {
  const recordSample = (name: string, sample: number): void =>
    record(figures, { name, system: 'streambus', unit: 'ms' }, sample)
  const broker = await BrokerProcess.start({ environment: { STREAMBUS_SCHEMA_REGISTRY_LISTENER: 'none' } })
  const client = new RegistryClient(`http://${broker.adminAddress.host}:${broker.adminAddress.port}`, 1)
  /** A second version is compared with the first, and the look-up makes the event loop read both. */
  const register = async (schemaType: string, versions: readonly string[], subject: string): Promise<void> => {
    for (const schema of versions) await client.ask(`/subjects/${subject}/versions`, { schemaType, schema })
    await client.ask(`/subjects/${subject}/versions/latest`)
  }
  const beside = async (name: string, work: Promise<void>): Promise<number> => {
    const startedMs = performance.now()
    let [worstMs, doneMs] = [0, 0]
    const done = work.finally(() => (doneMs = performance.now()))
    done.catch(() => {})
    for (let isDone = false; !isDone; isDone = doneMs > 0)
      worstMs = Math.max(worstMs, (await runLatency(broker.address, LOAD)).maxMs)
    await done
    recordSample(`${name}: duration`, doneMs - startedMs)
    recordSample(`${name}: longest wait of a producer`, worstMs)
    return worstMs
  }
  try {
    await createTopic(broker.address, LOAD.topic, 1)
    await runLatency(broker.address, LOAD)
    await beside('first request', register('AVRO', ['"int"'], 'first'))
    const waits: number[] = []
    for (const [type, textOf] of Object.entries(SCHEMAS)) {
      const storedBytes = (count: number): number => JSON.stringify(textOf(namesOf(count))).length
      const count = Math.floor(schemaBytes / (storedBytes(2) - storedBytes(1)))
      const versions = [count - 1, count].map(each => textOf(namesOf(each)))
      waits.push(await beside(`two ${type} versions`, register(type, versions, type)))
    }
    return Math.max(...waits)
  } finally {
    client.close()
    await broker.discard()
  }
}
