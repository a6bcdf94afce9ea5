// Collects the samples of each measured quantity and prints them as a table.
import { median } from '../tools/quantile.ts'

/** One measured quantity of one system. Keeps all samples, so that the table can show their range. */
export interface Figure {
  readonly name: string
  readonly system: string
  readonly unit: string
  readonly samples: number[]
}

export type Figures = Map<string, Figure>

export function record(figures: Figures, at: { name: string; system: string; unit: string }, sample: number): void {
  const key = `${at.name}\n${at.system}`
  const figure = figures.get(key)
  if (figure === undefined) figures.set(key, { ...at, samples: [sample] })
  else figure.samples.push(sample)
}

/** Adds to a figure that is a total, and so has one sample. */
export function addTo(figures: Figures, at: { name: string; system: string; unit: string }, amount: number): void {
  const key = `${at.name}\n${at.system}`
  figures.set(key, { ...at, samples: [(figures.get(key)?.samples[0] ?? 0) + amount] })
}

/** Formats the table that RESULTS.md quotes. The last column is the ratio to the `reference` system's median. */
export function table(figures: Figures, reference: string): string {
  const rows = [['figure', 'system', 'min', 'median', 'max', 'unit', `of ${reference}`]]
  for (const { name, system, unit, samples } of figures.values()) {
    const base = figures.get(`${name}\n${reference}`)
    const ratio =
      base === undefined || system === reference ? '' : `${(median(samples) / median(base.samples)).toFixed(2)}×`
    const values = [Math.min(...samples), median(samples), Math.max(...samples)]
    rows.push([name, system, ...values.map(format), unit, ratio])
  }
  return columns(rows, new Set([2, 3, 4, 6]))
}

function format(value: number): string {
  const digits = Math.abs(value) >= 100 ? 0 : Math.abs(value) >= 10 ? 1 : 3
  return value.toLocaleString('en-US', { minimumFractionDigits: digits, maximumFractionDigits: digits })
}

/** Pads each column to the width of its widest cell. */
export function columns(rows: readonly (readonly string[])[], rightAligned: ReadonlySet<number>): string {
  const widths = (rows[0] ?? []).map((_, column) => Math.max(...rows.map(row => row[column]?.length ?? 0)))
  const line = (row: readonly string[]): string =>
    row
      .map((cell, column) =>
        rightAligned.has(column) ? cell.padStart(widths[column] ?? 0) : cell.padEnd(widths[column] ?? 0)
      )
      .join('  ')
  return rows.map(row => line(row).trimEnd()).join('\n')
}
