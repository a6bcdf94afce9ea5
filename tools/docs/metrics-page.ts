// Generates the text of docs/METRICS.md from the metrics catalogue.
import fs from 'node:fs'
import path from 'node:path'
import {
  type BucketSet,
  buckets,
  type Cardinality,
  type Definition,
  formatBound,
  owners,
  type Scope,
  sections
} from '@streambus/metrics'

/** Where `npm run docs:metrics` writes the page. */
export const METRICS_PAGE = 'docs/METRICS.md'

const SCOPES: Record<Scope, string> = {
  local: 'broker',
  cluster: 'cluster',
  owner: 'owner'
}

const CLASSES: Record<Cardinality, string> = { A: 'A', T: 'T: topic', G: 'G: group', P: 'P: partition' }

const MISSING: Record<NonNullable<(typeof owners)[keyof typeof owners]['awaits']>, string> = {
  security: 'delegation tokens'
}

const BUCKETS: Record<BucketSet, string> = {
  seedSeconds: 'latency',
  requestSeconds: 'request time',
  diskSeconds: 'disk time',
  longSeconds: 'long time',
  loopSeconds: 'event loop',
  sizeBytes: 'size',
  count: 'count'
}

const INTRODUCTION = fs.readFileSync(path.join(import.meta.dirname, 'metrics-introduction.md'), 'utf8').trim()

export function metricsPage(): string {
  const parts = sections.map(({ title, metrics }) => `## ${title}\n\n${table(Object.values(metrics))}`)
  return `${[INTRODUCTION, ...parts, bucketTable(), sourceTable()].join('\n\n')}\n`
}

function table(metrics: readonly Definition[]): string {
  const head = ['metric', 'type', 'unit', 'labels', 'class', 'scope', 'description', 'source']
  const rows = metrics.map(metric => [
    `\`${metric.name}\``,
    typeOf(metric),
    metric.unit ?? '',
    labelsOf(metric),
    CLASSES[metric.cardinality],
    SCOPES[metric.scope],
    helpOf(metric),
    metric.owner
  ])
  return [head, head.map(() => '---'), ...rows].map(cells => `| ${cells.join(' | ')} |`).join('\n')
}

function typeOf({ type, buckets: set }: Definition): string {
  return set === null ? type : `${type}, ${BUCKETS[set]}`
}

function labelsOf({ labels }: Definition): string {
  return labels.map(label => `\`${label}\``).join(' ')
}

/** Escapes `<` and `|`, which a Markdown table would read as markup. */
function helpOf({ help, owner }: Definition): string {
  const { awaits } = owners[owner]
  const text = help.replaceAll('|', '\\|').replaceAll('<', '&lt;')
  return awaits === null ? text : `${text} *Always zero: ${MISSING[awaits]} are not implemented.*`
}

function bucketTable(): string {
  const rows = Object.entries(buckets).map(
    ([set, bounds]) => `| ${BUCKETS[set as BucketSet]} | ${bounds.map(formatBound).join(' ')} |`
  )
  return ['## Buckets', '', '| name | bounds |', '|---|---|', ...rows].join('\n')
}

function sourceTable(): string {
  const rows = Object.entries(owners).map(([owner, { file, moment }]) => {
    const where = file === null ? 'none' : `\`packages/${file}\``
    return `| ${owner} | ${where} | ${moment} |`
  })
  return [
    '## Sources',
    '',
    'The source file that updates each metric, and when.',
    '',
    '| source | file | when |',
    '|---|---|---|',
    ...rows
  ].join('\n')
}
