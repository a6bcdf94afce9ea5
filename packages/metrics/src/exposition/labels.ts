// Writes the names and labels in front of the values in a scrape, with special characters escaped.
import { formatBound } from '../buckets.ts'
import { type Cell, Histogram, Summary } from '../cells.ts'

/** The quantiles of Go's go_gc_duration_seconds. */
export const SUMMARY_QUANTILES = [0, 0.25, 0.5, 0.75, 1] as const

const NEEDS_ESCAPE = /[\\"\p{Cc}]/u
const ESCAPES: Readonly<Record<string, string>> = { '\\': '\\\\', '\n': '\\n', '"': '\\"' }

/** Escapes a label value. Both exposition formats have the same rules. */
export function escapeLabel(value: string): string {
  if (!NEEDS_ESCAPE.test(value)) return value
  return escapeControls(value).replace(/[\\\n"]/g, character => ESCAPES[character] as string)
}

/**
 * Label values come from clients, so control characters are written as `\x00`, except for the newline, which the
 * formats can escape. A literal backslash that looks like such an escape is escaped too, to keep values distinct.
 */
function escapeControls(value: string): string {
  const escapedValue = value.replace(/\\(?=x[0-9a-f]{2})/g, '\\x5c')
  return escapedValue.replace(/\p{Cc}/gu, character => {
    return character === '\n' ? character : `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`
  })
}

/** Formats labels as `a="1",b="2"`. Empty if there are none. */
export function labelText(labels: Readonly<Record<string, string>>): string {
  let text = ''
  for (const name in labels) text += `${text === '' ? '' : ','}${name}="${escapeLabel(labels[name] as string)}"`
  return text
}

/** The name and labels for each output line of one series, in the order of the snapshot's values. */
export function prefixesOf(name: string, labels: string, cell: Cell): readonly string[] {
  const labelBlock = labels === '' ? '' : `{${labels}}`
  if (cell instanceof Histogram) {
    const labelPrefix = labels === '' ? '{' : `{${labels},`
    const bounds = [...cell.bounds.map(formatBound), '+Inf']
    const buckets = bounds.map(bound => `${name}_bucket${labelPrefix}le="${bound}"} `)
    return [...buckets, `${name}_sum${labelBlock} `, `${name}_count${labelBlock} `]
  }
  if (cell instanceof Summary) {
    const quantiles = SUMMARY_QUANTILES.map(quantile => `${name}{quantile="${quantile}"} `)
    return [...quantiles, `${name}_sum `, `${name}_count `]
  }
  return [`${name}${labelBlock} `]
}
