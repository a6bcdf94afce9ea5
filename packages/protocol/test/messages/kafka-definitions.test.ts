import { expect, test } from 'vitest'
import { apis } from '../../src/api.ts'
import { definitionsMissing, readDefinition } from '../support/kafka-definitions.ts'
import { parseVersions } from '../support/row-values.ts'
import { rowsOfDefinition, rowsOfTable } from '../support/rows.ts'
import { tables } from '../support/tables.ts'

if (definitionsMissing !== null) {
  process.stderr.write(`SKIPPED the tests against Kafka's message definitions: ${definitionsMissing}\n`)
}

// Versions below Kafka's floor that its definitions still describe field by field.
const BELOW_KAFKAS_FLOOR = new Set([
  'CreateTopicsRequest',
  'CreateTopicsResponse',
  'DeleteTopicsRequest',
  'DeleteTopicsResponse'
])

// Tags from here on are StreamBus extensions.
const OWN_TAG_MIN = 10_000

test.skipIf(definitionsMissing !== null).for(tables.map(table => [table.name, table] as const))(
  '%s is what Kafka defines, field by field',
  ([name, table]) => {
    const definition = readDefinition(name)
    const valid = parseVersions(definition.validVersions)
    expect(table.versions.max).toBeLessThanOrEqual(valid.max)
    if (!BELOW_KAFKAS_FLOOR.has(name)) expect(table.versions.min).toBe(valid.min)
    const flexible = parseVersions(definition.flexibleVersions)
    expect(table.flexibleFrom).toBe(flexible.max < flexible.min ? Number.POSITIVE_INFINITY : flexible.min)
    const allRows = rowsOfTable(table.fields, table.versions)
    const ownRows = allRows.filter(({ tag }) => tag !== null && tag >= OWN_TAG_MIN)
    const rows = allRows.filter(({ path }) => !ownRows.some(own => `${path}.`.startsWith(`${own.path}.`)))
    expect(rows).toEqual(rowsOfDefinition(definition, table.versions))
  }
)

test.skipIf(definitionsMissing !== null).each(Object.values(apis).map(schema => [schema.name, schema.key] as const))(
  '%s has key %i',
  (name, key) => {
    expect(readDefinition(`${name}Request`).apiKey).toBe(key)
    expect(readDefinition(`${name}Response`).apiKey).toBe(key)
  }
)
