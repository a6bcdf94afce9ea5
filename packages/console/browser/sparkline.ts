// A sparkline: a small graph without axes, for a table row.
import type { VNode } from 'preact'
import type { Points } from '../src/ring.ts'
import { duration } from './format.ts'
import { html } from './html.ts'

const WIDTH = 160
const HEIGHT = 32
const ALMOST_A_DAY_MS = 23.5 * 3_600_000

/** The time range that the sparklines of a table share. */
export interface TimeSpan {
  readonly fromMs: number
  readonly toMs: number
  /** The label of the range, such as 'last 3 min'. */
  readonly text: string
}

/** The range starts at the earliest sample, because a recently started broker has less than a day of history. */
export function spanOf(lines: readonly Points[]): TimeSpan {
  const times = lines.flatMap(({ times: lineTimes }) => [lineTimes[0] ?? [], lineTimes.at(-1) ?? []].flat())
  const fromMs = Math.min(...times)
  const toMs = Math.max(...times)
  const spanMs = toMs - fromMs
  // `spanMs` is not finite if there are no samples.
  const isDay = !(spanMs < ALMOST_A_DAY_MS)
  return { fromMs, toMs, text: `last ${isDay ? '24 hours' : spanMs < 90_000 ? 'minute' : duration(spanMs)}` }
}

export interface SparklineProps {
  readonly points: Points
  readonly span: TimeSpan
  /** A text alternative for the graph. */
  readonly title: string
}

export function Sparkline({ points, span, title }: SparklineProps): VNode {
  const { line, area } = pathsOf(points, span)
  return html`<svg class="spark" viewBox="0 0 ${WIDTH} ${HEIGHT}" preserveAspectRatio="none" role="img">
    <title>${title}</title>
    <path class="spark-area" d=${area} />
    <path class="spark-line" d=${line} />
  </svg>`
}

/** The SVG paths of the line and its area, scaled from zero to the highest value. Unknown values leave gaps. */
function pathsOf(
  { times, values }: Points,
  { fromMs, toMs }: TimeSpan
): { readonly line: string; readonly area: string } {
  const maxValue = Math.max(1, ...values.map(value => value ?? 0))
  const runs: string[][] = [[]]
  for (const [index, value] of values.entries()) {
    const x = (((times[index] ?? 0) - fromMs) / Math.max(1, toMs - fromMs)) * WIDTH
    if (value === null) runs.push([])
    else runs.at(-1)?.push(`${x.toFixed(1)} ${(HEIGHT - 2 - (value / maxValue) * (HEIGHT - 4)).toFixed(1)}`)
  }
  const segments = runs.filter(run => run.length > 1)
  return {
    line: segments.map(run => `M${run.join('L')}`).join(''),
    area: segments.map(run => `M${run.join('L')}V${HEIGHT}H${run[0]?.split(' ')[0]}Z`).join('')
  }
}
