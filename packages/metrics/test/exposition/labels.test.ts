import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { createBrokerMetrics } from '../../src/broker-metrics.ts'
import { escapeLabel } from '../../src/exposition/labels.ts'

const character = fc.oneof(
  fc.constantFrom('\\', 'x', '0', '5', 'c', 'a', 'n', '"', '\n', '\r', '\t', '\u0000', '\u001b', '\u007f', '\u0085'),
  fc.string({ maxLength: 1, unit: 'binary' })
)
const value = fc.array(character, { maxLength: 12 }).map(characters => characters.join(''))
const CONTROL = /\p{Cc}/u

/** Unescapes a label value as Prometheus does. */
function unescapeLabel(escaped: string): string {
  return escaped.replace(/\\([\\n"])/g, (_, letter: string) => (letter === 'n' ? '\n' : letter))
}

/** Decodes escaped control characters. */
function decodeControls(shown: string): string {
  return shown.replace(/\\x([0-9a-f]{2})/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)))
}

test('escaped label values have no control characters and stay distinct', async () => {
  await fc.assert(
    fc.property(value, original => {
      const escaped = escapeLabel(original)
      expect(CONTROL.test(escaped)).toBe(false)
      expect(/(?<!\\)(\\\\)*"/.test(escaped)).toBe(false)
      expect(decodeControls(unescapeLabel(escaped))).toBe(original)
    }),
    { numRuns: 3_000 }
  )
})

test('ordinary values are unchanged', () => {
  expect(escapeLabel('orders.v1-ü☃')).toBe('orders.v1-ü☃')
  expect(escapeLabel('C:\\xyz "a"\n')).toBe('C:\\\\xyz \\"a\\"\\n')
  expect(escapeLabel('g\u0000z')).toBe('g\\\\x00z')
  expect(escapeLabel('g\\x00z')).toBe('g\\\\x5cx00z')
})

test('a scrape has no control characters, for any group name', async () => {
  const metrics = createBrokerMetrics()
  for (const group of ['g\u0000z', 'a\rb\u001b[31m', 'tab\t', '\u009f', 'g\\x00z']) {
    metrics.cells.consumerGroupLag.child(group).set(1)
  }
  for (const format of ['text', 'openmetrics'] as const) {
    const text = await metrics.render(format)
    expect(CONTROL.test(text.replaceAll('\n', ''))).toBe(false)
    const lines = text.split('\n').filter(line => line.startsWith('streambus_consumer_group_lag{'))
    expect(new Set(lines).size).toBe(5)
  }
})
