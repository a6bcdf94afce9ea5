// A small line without axes, for a row of a table.

import type { VNode } from 'preact'
import type { Points } from '../src/ring.ts'
import { duration } from './format.ts'
import { html } from './html.ts'

const WIDTH = 160
const HEIGHT = 32
const ALMOST_A_DAY_MS = 23.5 * 3_600_000

/** The time that the lines beside each other show. */
export interface Span {
  readonly fromMs: number
  readonly toMs: number
  /** 'last 3 min'. */
  readonly text: string
}

/** From the first value of all: a broker that has just started knows nothing of the day before. */
export function spanOf(lines: readonly Points[]): Span {
  const times = lines.flatMap(({ times: its }) => [its[0] ?? [], its.at(-1) ?? []].flat())
  const [fromMs, toMs] = [Math.min(...times), Math.max(...times)]
  const spanMs = toMs - fromMs
  // Not a number while there are no lines.
  const isDay = !(spanMs < ALMOST_A_DAY_MS)
  return { fromMs, toMs, text: `last ${isDay ? '24 hours' : spanMs < 90_000 ? 'minute' : duration(spanMs)}` }
}

export interface SparkProps {
  readonly points: Points
  readonly span: Span
  /** Says in words what the line shows. */
  readonly title: string
}

export function Spark({ points, span, title }: SparkProps): VNode {
  const { line, area } = pathsOf(points, span)
  return html`<svg class="spark" viewBox="0 0 ${WIDTH} ${HEIGHT}" preserveAspectRatio="none" role="img">
    <title>${title}</title>
    <path class="spark-area" d=${area} />
    <path class="spark-line" d=${line} />
  </svg>`
}

/** Scaled from zero to the highest value. An unknown value leaves a gap. */
function pathsOf({ times, values }: Points, { fromMs, toMs }: Span): { readonly line: string; readonly area: string } {
  const highest = Math.max(1, ...values.map(value => value ?? 0))
  const runs: string[][] = [[]]
  for (const [index, value] of values.entries()) {
    const x = (((times[index] ?? 0) - fromMs) / Math.max(1, toMs - fromMs)) * WIDTH
    if (value === null) runs.push([])
    else runs.at(-1)?.push(`${x.toFixed(1)} ${(HEIGHT - 2 - (value / highest) * (HEIGHT - 4)).toFixed(1)}`)
  }
  const drawn = runs.filter(run => run.length > 1)
  return {
    line: drawn.map(run => `M${run.join('L')}`).join(''),
    area: drawn.map(run => `M${run.join('L')}V${HEIGHT}H${run[0]?.split(' ')[0]}Z`).join('')
  }
}
