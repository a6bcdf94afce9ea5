import fs from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { parser } from '@grafana/lezer-logql'
import { describe, expect, test } from 'vitest'
import { boards, dashboardOf } from '../src/index.ts'
import { logqlOf } from './rules/walk.ts'

const queries = boards.map(dashboardOf).flatMap(logqlOf)

/** What the shipped collectors make labels of. */
const STREAM_LABELS = ['service', 'level', 'broker_id', 'cluster']
/** Loki's own label, and the field of authorization events. */
const OTHERS = ['__error__', 'principal']

const SOURCES = fileURLToPath(new URL('../../packages/broker/src', import.meta.url))
const source = fs
  .readdirSync(SOURCES, { recursive: true, encoding: 'utf8' })
  .filter(file => file.endsWith('.ts'))
  .map(file => fs.readFileSync(path.join(SOURCES, file), 'utf8'))
  .join('\n')

/** As a field of a line: `client_id: clientId`, `messageKey: 'message'`, or in short `{ path }`. */
function isWritten(field: string): boolean {
  return new RegExp(`\\b${field}:|'${field}'|[{,]\\s*${field}\\s*[,}]`).test(source)
}

/** The texts of all nodes of one type in the syntax tree. '⚠' is the type of syntax errors. */
function nodesOf(type: string, expr: string): string[] {
  const text = expr.replaceAll(/\[\$\w+\]/g, '[5m]')
  const found: string[] = []
  for (const cursor = parser.parse(text).cursor(); cursor.next();) {
    if (cursor.name === type) found.push(text.slice(cursor.from, cursor.to))
  }
  return found
}

describe.each(queries.map(({ where, expr }) => [where, expr] as const))('%s', (_, expr) => {
  test('is valid LogQL on fields that the broker logs', () => {
    expect(nodesOf('⚠', expr)).toEqual([])
    const known = [...STREAM_LABELS, ...OTHERS]
    expect(nodesOf('Identifier', expr).filter(label => !known.includes(label) && !isWritten(label))).toEqual([])
  })

  test('selects streams by the cluster and broker variables', () => {
    expect(nodesOf('Selector', expr)).toEqual(['{service="streambus",cluster=~"$cluster_id",broker_id=~"$broker_id"}'])
  })
})

test('the checks detect a syntax error and a field that is never logged', () => {
  expect(nodesOf('⚠', '{a="b"} | json |')).not.toEqual([])
  expect(queries.length).toBeGreaterThan(10)
  expect(isWritten('duration_ms')).toBe(true)
  expect(isWritten('duration_seconds')).toBe(false)
})
