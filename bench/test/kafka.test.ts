import { expect, test } from 'vitest'
import { type Figures, record } from '../figures.ts'
import { type Aim, formatVerdicts, KAFKA, markdown, STREAMBUS } from '../kafka/aims.ts'

const aims: readonly Aim[] = [
  { figure: 'fetch', of: KAFKA, atLeast: 1.5 },
  { figure: 'p99', of: KAFKA, atMost: 0.25 },
  { figure: 'ready', of: null, atMost: 150 },
  { figure: 'never measured', of: KAFKA, atLeast: 2 }
]

test('reports for each measured target whether it was met', () => {
  const figures: Figures = new Map()
  const note = (name: string, system: string, ...samples: number[]): void => {
    for (const sample of samples) record(figures, { name, system, unit: 'ms' }, sample)
  }
  note('fetch', STREAMBUS, 10, 30, 90)
  note('fetch', KAFKA, 15)
  note('p99', STREAMBUS, 1)
  note('p99', KAFKA, 2)
  note('ready', STREAMBUS, 140)
  const lines = formatVerdicts(figures, aims).split('\n').slice(1)
  expect(lines.map(line => line.split(/\s+/)[0])).toEqual(['yes', 'NO', 'yes'])
  expect(lines[0]).toContain('× Kafka')
  expect(markdown(figures, [KAFKA, STREAMBUS])).toContain('| fetch, ms | 15 | 30 (10–90) |')
})
