// `produce()`: validates and encodes a test's records, and appends them through the testkit's agent in a broker.
import { types } from 'node:util'
import type { AgentCommands } from '../agent/agent.ts'
import type { NewRecord } from '../agent/record-commands.ts'
import { ANYTHING, COUNT, checkArgument, checkFields, isPlainObject, NAME, type ValueRule } from '../check-options.ts'
import type { Rig } from '../rig/rig.ts'
import { upToDateAgent } from './poll.ts'
import { schemaEncoder, toJson } from './schemas.ts'
import type { ProducedRecord, Producible, RecordToProduce } from './types.ts'

const isRaw = (value: unknown): value is Uint8Array | null => value === null || types.isUint8Array(value)
const isHeader = (value: unknown): boolean => typeof value === 'string' || isRaw(value)

const FIELDS: Readonly<Record<keyof RecordToProduce, ValueRule>> = {
  key: ANYTHING,
  value: ANYTHING,
  headers: [
    value => isPlainObject(value) && Object.values(value).flat().every(isHeader),
    'an object of strings or bytes'
  ],
  partition: COUNT,
  timestamp: [value => COUNT[0](types.isDate(value) ? value.getTime() : value), 'a Date or milliseconds since 1970']
}

/** Encodes and appends records. Nothing is written unless every record can be encoded. */
export async function produce(
  rig: Rig,
  topic: string,
  input: Producible | readonly Producible[]
): Promise<ProducedRecord[]> {
  checkArgument('produce: the topic', topic, NAME)
  const records = (Array.isArray(input) ? input : [input]).map(checkedRecord)
  const agent = await upToDateAgent(rig)
  const encodedField = (field: 'key' | 'value'): Promise<(Uint8Array | null)[]> =>
    encodeAll(agent, { topic, field }, records)
  const [keys, values] = await Promise.all([encodedField('key'), encodedField('value')])
  const encodedRecords = records.map(
    ({ headers = {}, partition, timestamp }, index): NewRecord => ({
      key: keys[index],
      value: values[index],
      headers: Object.entries(headers).flatMap(([key, headerValues]) =>
        [headerValues].flat().map(value => ({ key, value: typeof value === 'string' ? Buffer.from(value) : value }))
      ),
      partition,
      timestamp: timestamp === undefined ? undefined : Number(timestamp)
    })
  )
  return agent.appendRecords(topic, encodedRecords)
}

function checkedRecord(record: unknown): RecordToProduce {
  if (typeof record === 'string' || types.isUint8Array(record)) return { value: record }
  const hasValue = (input: unknown): boolean => isPlainObject(input) && input['value'] !== undefined
  checkArgument('produce: a record', record, [hasValue, 'a string, bytes or { value: … } (null for a tombstone)'])
  checkFields('produce', record, FIELDS)
  return record as RecordToProduce
}

async function encodeAll(
  agent: AgentCommands,
  { topic, field }: { readonly topic: string; readonly field: 'key' | 'value' },
  records: readonly RecordToProduce[]
): Promise<(Uint8Array | null)[]> {
  const values = records.map(record => record[field] ?? null)
  if (values.every(isRaw)) return values
  const encode = (await schemaEncoder(agent, `${topic}-${field}`)) ?? encodeWithoutSchema
  return values.map((value, index) => {
    try {
      return isRaw(value) ? value : encode(value)
    } catch (error) {
      throw new TypeError(`produce: the ${field} of record ${index} ${(error as Error).message}`, { cause: error })
    }
  })
}

function encodeWithoutSchema(value: unknown): Buffer {
  return Buffer.from(typeof value === 'string' ? value : toJson(value))
}
