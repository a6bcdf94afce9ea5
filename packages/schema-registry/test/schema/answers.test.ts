import fs from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { jsonFormat } from '../../src/schema/json/format.ts'
import { protobufFormat } from '../../src/schema/protobuf/format.ts'

interface RecordedResult {
  readonly type: 'JSON' | 'PROTOBUF'
  readonly old: string
  readonly fresh: string
  /** Each rule that is broken, with its path. */
  readonly found: readonly string[]
}

/** Responses of Confluent's registry 8.5 for generated schema pairs: two per rule, and some compatible pairs. */
const RECORDED = fs
  .readFileSync(path.join(import.meta.dirname, 'answers.jsonl'), 'utf8')
  .trim()
  .split('\n')
  .map(line => JSON.parse(line) as RecordedResult)

test("the same rules are broken at the same paths as in Confluent's registry", () => {
  const formats = { JSON: jsonFormat(), PROTOBUF: protobufFormat }
  for (const { type, old, fresh, found } of RECORDED) {
    const [writer, reader] = [old, fresh].map(text => formats[type].parse(text, new Map(), true))
    const incompatibilities = reader?.incompatibilities(writer as NonNullable<typeof writer>, 'STRICT') ?? []
    const ours = new Set(incompatibilities.map(({ rule, path: place }) => `${rule} ${place}`))
    expect([...ours].toSorted(), `${old}\n${fresh}`).toEqual(found)
  }
})
