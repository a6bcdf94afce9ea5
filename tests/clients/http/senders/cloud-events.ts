// Each CloudEvents SDK sends events to the gateway, and each reads the records of all with its Kafka binding.
import assert from 'node:assert/strict'
import path from 'node:path'
import { partitionForKey } from '@streambus/protocol/records'
import { type ClientCommand, goCommand, javaCommand, KAFKA, SLF4J } from '../../../support/client-commands.ts'
import { isOnPath } from '../../../support/installed.ts'
import { runOk } from '../../compat/run.ts'
import { installFromPypi, nodeCommand, type Stage, startBroker } from '../stage.ts'

const PARTITIONS = 7
const TOPIC = 'events'
const JAVA_JARS = ['kafka', 'http-basic', 'json-jackson'].map(name => `io.cloudevents:cloudevents-${name}:4.0.1`)
const GO_MODULES = ['v2', 'protocol/kafka_sarama/v2'].map(name => `github.com/cloudevents/sdk-go/${name}@v2.16.2`)

/**
 * With the arguments `send URL MODE`, the program posts the events of the JSON array on its input. With `read`, its
 * input is an array of records, and it prints the event of each as a line of JSON.
 */
interface Sdk {
  readonly name: string
  readonly modes: readonly string[]
  readonly command: ClientCommand
  /** The SDK can neither send nor read an event without data in binary mode. */
  readonly needsData?: boolean
}

interface CloudEvent {
  readonly id: string
  readonly source: string
  readonly subject?: string
  readonly partitionkey?: string | null
  readonly data?: unknown
}

const program = (name: string): string => path.join(import.meta.dirname, 'programs', name)

async function pythonCommand(): Promise<readonly string[] | string> {
  if (!(await isOnPath('python3'))) return 'python3 is not on the PATH'
  return [path.join(await installFromPypi('cloudevents', '2.2.0'), 'python'), program('cloud_events.py')]
}

const MODES = ['binary', 'structured']
const SDKS: readonly Sdk[] = [
  {
    name: 'JavaScript',
    modes: MODES,
    needsData: true,
    command: () => nodeCommand(program('cloud-events.mjs'), ['cloudevents@10.0.0'])
  },
  { name: 'Python', modes: MODES, command: pythonCommand },
  {
    name: 'Java',
    modes: MODES,
    command: () => javaCommand(program('CloudEvents.java'), [...JAVA_JARS, `${KAFKA}:kafka-clients:4.3.1`, SLF4J])
  },
  { name: 'Go', modes: [...MODES, 'batch'], command: () => goCommand(program('cloudevents.go'), GO_MODULES) }
]

const JSON_DATA = { datacontenttype: 'application/json', data: { note: 'größer 😀' } }
const EXAMPLES = [
  { source: '/shop', partitionkey: 'customer-1', ...JSON_DATA },
  { source: 'https://example.com/a%20b', subject: 'a "quoted" 100% word', partitionkey: 'köln', ...JSON_DATA },
  { source: 'urn:shop', subject: 'without a key', ...JSON_DATA },
  { source: '/shop', subject: 'without data', partitionkey: 'customer-1' }
]

export async function cloudEvents(stage: Stage): Promise<void> {
  const broker = await startBroker(stage, { [TOPIC]: { partitions: PARTITIONS } })
  const sent = new Map<string, CloudEvent>()
  const readers: (Sdk & { call: (args: string[], input: unknown) => Promise<Buffer> })[] = []
  for (const sdk of SDKS) {
    const command = await sdk.command()
    if (typeof command === 'string') {
      console.log(`SKIPPED the CloudEvents SDK for ${sdk.name}: ${command}`)
      continue
    }
    const call = (args: string[], input: unknown): Promise<Buffer> =>
      runOk(command[0] as string, [...command.slice(1), ...args], { input: JSON.stringify(input) })
    readers.push({ ...sdk, call })
    for (const mode of sdk.modes) {
      const events = EXAMPLES.filter(example => 'data' in example || !sdk.needsData).map((example, index) => ({
        ...example,
        id: `${sdk.name}-${mode}-${index}`,
        specversion: '1.0',
        type: 'com.example.order',
        time: '2026-01-02T03:04:05Z'
      }))
      await call(['send', `${broker.httpUrl}/topics/${TOPIC}`, mode], events)
      for (const event of events) sent.set(event.id, event)
    }
  }
  const stored = await broker.records(TOPIC, { as: 'buffer' })
  assert.equal(stored.length, sent.size, 'each event is one record')
  for (const { name, call, needsData } of readers) {
    const records = stored.filter(({ value }) => value !== null || !needsData)
    const input = records.map(({ key, value, headers }) => ({
      key: (key as Buffer | null)?.toString() ?? null,
      value: (value as Buffer | null)?.toString('base64') ?? null,
      headers: Object.fromEntries(Object.entries(headers).map(([header, text]) => [header, String(text)]))
    }))
    const lines = (await call(['read'], input)).toString().trim().split('\n')
    assert.equal(lines.length, records.length)
    for (const [index, { key, partition }] of records.entries()) {
      const event = JSON.parse(lines[index] as string) as CloudEvent
      const original = sent.get(event.id) ?? assert.fail(`${name} has read the unknown id ${event.id}`)
      assert.deepEqual(fieldsOf(event), fieldsOf(original))
      assert.equal((key as Buffer | null)?.toString(), original.partitionkey)
      if (key !== null) assert.equal(partition, partitionForKey(key as Buffer, PARTITIONS))
    }
    console.log(`the SDK for ${name} has read ${records.length} events of ${readers.length} SDKs`)
  }
}

function fieldsOf({ id, source, subject, partitionkey, data }: CloudEvent): unknown[] {
  return [id, source, subject ?? null, partitionkey ?? null, data ?? null]
}
