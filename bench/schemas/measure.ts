// Measures a schema registry with many subjects: registration with a kill -9 in the middle, look-ups, memory, start.
import fs from 'node:fs'
import { createHistogram } from 'node:perf_hooks'
import { BrokerProcess } from '../broker-process.ts'
import { type Figures, record } from '../figures.ts'
import { summary } from '../latency.ts'
import { cpuSeconds } from '../overhead/cpu-time.ts'
import { temporaryDirectory } from '../temporary-directory.ts'
import { RegistryClient } from './registry-client.ts'

export interface Sizes {
  readonly subjects: number
  readonly lookUps: number
}

export const FULL: Sizes = { subjects: 10_000, lookUps: 20_000 }
export const TINY: Sizes = { subjects: 200, lookUps: 200 }

/** The number of concurrent registration requests. */
const CONNECTIONS = 16

/** Throws if an acknowledged schema id does not resolve to its schema after the kill. */
export async function measureRegistry({ subjects, lookUps }: Sizes, figures: Figures): Promise<void> {
  const recordSample = (name: string, unit: string, sample: number): void =>
    record(figures, { name, system: 'streambus', unit }, sample)
  const directory = temporaryDirectory('schemas')
  const start = (): Promise<BrokerProcess> =>
    BrokerProcess.start({ environment: { STREAMBUS_LOG_DIRS: directory, STREAMBUS_SCHEMA_REGISTRY_LISTENER: 'none' } })
  let broker = await start()
  try {
    recordSample('resident memory without schemas', 'MiB', broker.rssMib())
    const ids = new Map<number, number>()
    const half = Math.floor(subjects / 2)
    const firstMs = await register(broker, ids, { until: half, killAt: Math.floor(half * 0.9) })
    broker = await start()
    await checkIds(broker, ids)
    const secondMs = await register(broker, ids, { until: subjects, killAt: null })
    recordSample('registrations', '/s', subjects / ((firstMs + secondMs) / 1000))
    await checkIds(broker, ids)

    const beforeSeconds = cpuSeconds(broker.pid)
    const { p50Ms, p99Ms, maxMs } = await measureLookups(broker, ids, lookUps)
    recordSample('look-up by id, CPU time', 'ms', ((cpuSeconds(broker.pid) - beforeSeconds) * 1000) / lookUps)
    recordSample('look-up by id, p50', 'ms', p50Ms)
    recordSample('look-up by id, p99', 'ms', p99Ms)
    recordSample('look-up by id, max', 'ms', maxMs)
    recordSample('resident memory after all that', 'MiB', broker.rssMib())

    await broker.stop()
    broker = await start()
    recordSample('ready', 'ms', broker.readyMs)
    const client = clientOf(broker, 1)
    const [requestedMs, usedSeconds] = [performance.now(), cpuSeconds(broker.pid)]
    await client.ask(`/schemas/ids/${ids.get(subjects - 1)}`)
    recordSample('first look-up after a start', 'ms', performance.now() - requestedMs)
    recordSample('the same, CPU time', 'ms', (cpuSeconds(broker.pid) - usedSeconds) * 1000)
    recordSample('resident memory after a start', 'MiB', broker.rssMib())
    client.close()
  } finally {
    await broker.discard()
    fs.rmSync(directory, { recursive: true, force: true })
  }
}

function clientOf({ adminAddress: { host, port } }: BrokerProcess, connections: number): RegistryClient {
  return new RegistryClient(`http://${host}:${port}`, connections)
}

/** Registers the subjects below `until` that have no id yet, and returns the duration. A kill leaves some without. */
async function register(
  broker: BrokerProcess,
  ids: Map<number, number>,
  { until, killAt }: { readonly until: number; readonly killAt: number | null }
): Promise<number> {
  const client = clientOf(broker, CONNECTIONS)
  const missing = Array.from({ length: until }, (_, subject) => subject).filter(subject => !ids.has(subject))
  const startMs = performance.now()
  const kill: { done: Promise<void> | null } = { done: null }
  const work = async (): Promise<void> => {
    for (let subject = missing.pop(); subject !== undefined && kill.done === null; subject = missing.pop()) {
      try {
        const response = await client.ask(`/subjects/subject-${subject}-value/versions`, { schema: schemaOf(subject) })
        ids.set(subject, (JSON.parse(response) as { id: number }).id)
      } catch (error) {
        if (kill.done === null) throw error
      }
      if (killAt !== null && kill.done === null && ids.size >= killAt) kill.done = broker.discard()
    }
  }
  await Promise.all(Array.from({ length: CONNECTIONS }, work))
  const tookMs = performance.now() - startMs
  await kill.done
  client.close()
  return tookMs
}

/** Builds an Avro schema of a size that is typical for real services. */
function schemaOf(subject: number): string {
  const fields = Array.from({ length: 12 }, (_, index) => ({
    name: `field_${index}`,
    type: index % 3 === 0 ? ['null', 'string'] : 'long',
    doc: 'What this field is about'
  }))
  return JSON.stringify({ type: 'record', name: `Record${subject}`, namespace: 'shop', fields })
}

async function checkIds(broker: BrokerProcess, ids: ReadonlyMap<number, number>): Promise<void> {
  const client = clientOf(broker, 1)
  for (const [subject, id] of ids) {
    const text = await client.ask(`/schemas/ids/${id}/schema`)
    if (!text.includes(`"Record${subject}"`))
      throw new Error(`id ${id} was answered for subject ${subject}, and is lost`)
  }
  client.close()
}

async function measureLookups(
  broker: BrokerProcess,
  ids: ReadonlyMap<number, number>,
  count: number
): Promise<ReturnType<typeof summary>> {
  const client = clientOf(broker, 1)
  const histogram = createHistogram({ figures: 3 })
  for (let index = 0; index < count; index++) {
    // Scatters the lookups, so that caches gain nothing from their order.
    const id = ids.get((index * 7_919) % ids.size)
    const startNs = process.hrtime.bigint()
    await client.ask(`/schemas/ids/${id}`)
    histogram.record(process.hrtime.bigint() - startNs)
  }
  client.close()
  return summary(histogram)
}
