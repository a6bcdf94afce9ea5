// Compares the stored keys of REST v2's JSON format with Jackson, which Confluent's proxy and Strimzi's bridge use.
import assert from 'node:assert/strict'
import path from 'node:path'
import * as fc from 'fast-check'
import { javaCommand } from '../../../support/client-commands.ts'
import { runOk } from '../../compat/run.ts'
import { readPages } from '../gateway-client.ts'
import { type Stage, startBroker } from '../stage.ts'

const JACKSON = 'com.fasterxml.jackson.core:jackson-databind:2.23.1'
const KEY_COUNT = 20_000

const character = fc.oneof(
  fc.string({ unit: 'binary', maxLength: 1 }).map(text => JSON.stringify(text).slice(1, -1)),
  fc.oneof(fc.nat(0xff), fc.nat(0xffff)).map(code => `\\u${code.toString(16).padStart(4, '0')}`),
  fc.constantFrom('\\/', '\\\\', '\\"', '\\n', '\\ud83d\\uDE00', 'u001f', ' ', ',', ']')
)
const string = fc.array(character, { maxLength: 5 }).map(characters => `"${characters.join('')}"`)
const number = fc.oneof(
  fc.stringMatching(/^-?(0|[1-9]\d{0,24})(\.\d{1,20})?([eE][+-]?\d{1,3})?$/),
  fc.double({ noNaN: true, noDefaultInfinity: true }).map(String)
)
const name = fc.constantFrom('"a"', '"\\u0061"', '"2"', '"1"', '"😀"', '"__proto__"', '""')
const { source } = fc.letrec<{ source: string }>(tie => ({
  source: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(string, number, fc.constantFrom('true', 'false', '[null]')),
    fc.array(tie('source'), { maxLength: 3 }).map(items => `[ ${items.join(' ,\t')}]`),
    fc
      .array(fc.tuple(name, tie('source')), { maxLength: 4 })
      .map(all => `{${all.map(each => each.join(' : ')).join()} }`)
  )
}))

export async function jsonKeys(stage: Stage): Promise<void> {
  const command = await javaCommand(path.join(import.meta.dirname, 'programs/JsonKeys.java'), [JACKSON])
  if (typeof command === 'string') assert.fail(command)
  const keys = await fc.sample(source, { seed: stage.seed, numRuns: KEY_COUNT })
  const output = await runOk(command[0] as string, command.slice(1), { input: keys.join('\n') })
  const expected = output.toString().split('\n')
  const { httpUrl } = await startBroker(stage, { keys: { partitions: 1 } })
  const response = await fetch(`${httpUrl}/topics/keys`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/vnd.kafka.json.v2+json' },
    body: `{"records":[${keys.map(key => `{"key":${key}}`).join()}]}`
  })
  assert.equal(response.status, 200, await response.text())
  const records = await readPages({ url: httpUrl, authorization: null }, 'keys')
  for (const [index, key] of keys.entries()) assert.deepEqual([key, records[index]?.key], [key, expected[index]])
  console.log(`${keys.length} random keys have the same bytes as with Jackson`)
}
