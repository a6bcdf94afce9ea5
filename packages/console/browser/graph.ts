// A time-series graph with event marks and a legend that follows the pointer, and the buttons for its time range.
import type { VNode } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type uPlot from 'uplot'
import type { Mark } from '../src/events.ts'
import type { Points } from '../src/ring.ts'
import { counted, formatTime } from './format.ts'
import { html } from './html.ts'
import { historyUrl } from './route.ts'
import { theme } from './theme.ts'

const HEIGHT = 150
const X_AXIS_HEIGHT = 26
const Y_AXIS_WIDTH = 58
const RIGHT_PADDING = 16
const DAY_SECONDS = 24 * 3600
/** The allowed intervals between ticks of the time axis, in seconds. */
const TIME_STEPS = [10, 30, 60, 120, 300, 600, 1800, 3600, 3 * 3600, 6 * 3600, 12 * 3600, DAY_SECONDS, 2 * DAY_SECONDS]
const AXIS_FONT = '11px system-ui, sans-serif'

export interface Line {
  readonly label: string
  /** A colour of the style sheet, such as '--in'. */
  readonly color: string
  readonly points: Points
}

export interface GraphProps {
  readonly title: string
  readonly lines: readonly Line[]
  readonly format: (value: number) => string
  readonly marks: readonly Mark[]
  /** The subject of the history that a mark links to, such as `group:billing`. Default: any. */
  readonly subject?: string
}

export function Graph({ title, lines, format, marks, subject }: GraphProps): VNode {
  const container = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot | null>(null)
  const [cursorIndex, setCursorIndex] = useState<number | null>(null)
  const data = dataOf(lines)
  const latestData = useRef(data)
  latestData.current = data
  useEffect(() => {
    let isUnmounted = false
    let remove = (): void => {}
    const draw = (Plot: typeof uPlot): void => {
      const element = container.current
      if (isUnmounted || element === null) return
      const options = optionsOf(lines, { format, width: element.clientWidth, onPoint: setCursorIndex })
      const chart = new Plot(options, latestData.current, element)
      plot.current = chart
      const resizeObserver = new ResizeObserver(() => chart.setSize({ width: element.clientWidth, height: HEIGHT }))
      resizeObserver.observe(element)
      remove = () => {
        resizeObserver.disconnect()
        chart.destroy()
        plot.current = null
      }
    }
    // uPlot is loaded on demand: it is larger than all pages together, and most pages have no graph.
    void import('uplot').then(({ default: Plot }) => draw(Plot))
    return () => {
      isUnmounted = true
      remove()
    }
  }, [theme.value, lines.length])
  // Update the plot only when the points change, not at every pointer movement.
  useEffect(
    () => plot.current?.setData(data),
    lines.map(({ points }) => points)
  )
  const legend = lines.map(({ label, color, points: { values } }) => {
    const value = cursorIndex === null ? undefined : values[cursorIndex]
    return html`<span class="legend">
      <i class=${`dot ${color.slice(2)}`}></i>${label}${' '}
      ${value === undefined || value === null ? null : html`<b>${format(value)}</b>`}
    </span>`
  })
  return html`<figure class="graph">
    <figcaption>${legend}</figcaption>
    <div ref=${container} role="img" aria-label=${title}></div>
    ${marksOver(lines[0]?.points.times ?? [], marks, subject)}
  </figure>`
}

/** The marks are links over the plot. They are no tab stops, because the History page lists the same events. */
function marksOver(times: readonly number[], marks: readonly Mark[], subject: string | undefined): VNode {
  const firstMs = times[0] ?? 0
  const lastMs = times.at(-1) ?? 0
  const links = marks
    .filter(({ toMs }) => toMs >= firstMs)
    .map(({ id, kind, timeMs, text, count, fromMs, toMs }) => {
      // An event since the last sample is marked at the right edge.
      const share = Math.max(0, Math.min(1, (timeMs - firstMs) / (lastMs - firstMs)))
      const title = `${formatTime(timeMs, Date.now())}: ${text}${count > 1 ? `, and ${counted(count - 1, 'more event')}` : ''}`
      const href = historyUrl({ ...(subject && { subject }), from: `${fromMs}`, to: `${toMs}` })
      return html`<a key=${id} class=${kind} href=${href} title=${title} tabindex="-1" style=${{ left: `${share * 100}%` }}></a>`
    })
  const margins = { left: `${Y_AXIS_WIDTH}px`, right: `${RIGHT_PADDING}px`, bottom: `${X_AXIS_HEIGHT}px` }
  return html`<div class="marks" style=${{ ...margins, height: `${HEIGHT - X_AXIS_HEIGHT}px` }}>${links}</div>`
}

/** Converts the lines to uPlot's data format. All lines must have the same timestamps. */
function dataOf(lines: readonly Line[]): uPlot.AlignedData {
  const times = (lines[0]?.points.times ?? []).map(ms => ms / 1000)
  return [times, ...lines.map(({ points }) => [...points.values])]
}

interface PlotInputs {
  readonly format: GraphProps['format']
  readonly width: number
  readonly onPoint: (index: number | null) => void
}

function optionsOf(lines: readonly Line[], { format, width, onPoint }: PlotInputs): uPlot.Options {
  const style = getComputedStyle(document.documentElement)
  const color = (name: string): string => style.getPropertyValue(name)
  const axis = { stroke: color('--soft'), font: AXIS_FONT, ticks: { show: false } }
  const grid = { stroke: color('--line'), width: 1 }
  return {
    width,
    height: HEIGHT,
    legend: { show: false },
    cursor: { drag: { x: false, y: false }, y: false, points: { size: 7 } },
    padding: [8, RIGHT_PADDING, 0, 0],
    scales: { y: { range: (_, __, maxValue) => [0, maxValue > 0 ? maxValue * 1.1 : 1] } },
    axes: [
      {
        ...axis,
        grid: { show: false },
        size: X_AXIS_HEIGHT,
        space: 60,
        incrs: [...TIME_STEPS],
        values: (...[, times, , , step]) => times.map(time => timeLabel(time, step))
      },
      {
        ...axis,
        grid,
        size: Y_AXIS_WIDTH,
        space: 40,
        values: (_, ticks) => ticks.map(format)
      }
    ],
    series: [
      {},
      ...lines.map(({ label, color: name }, index) => ({
        label,
        stroke: color(name),
        width: 2,
        points: { show: false },
        ...(index === 0 ? { fill: `${color(name)}22` } : {})
      }))
    ],
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)] }
  }
}

/** Midnight is labelled with its date. */
function timeLabel(seconds: number, step: number): string {
  const date = new Date(seconds * 1000)
  const isMidnight = date.getHours() === 0 && date.getMinutes() === 0 && date.getSeconds() === 0
  if (step >= DAY_SECONDS || isMidnight) return date.toLocaleDateString('en-GB', { day: 'numeric', month: 'short' })
  return date.toLocaleTimeString('en-GB', {
    hour: '2-digit',
    minute: '2-digit',
    ...(step < 60 && { second: '2-digit' })
  })
}

const RANGES = [
  { hours: 1, label: '1 h' },
  { hours: 6, label: '6 h' },
  { hours: 24, label: '24 h' },
  { hours: 72, label: '3 d' },
  { hours: 168, label: '7 d' }
]

export interface TimeRangeProps {
  readonly hours: number
  readonly onChange: (hours: number) => void
}

export function TimeRange({ hours: selectedHours, onChange }: TimeRangeProps): VNode {
  return html`<div class="choice" role="group" aria-label="Time range">
    ${RANGES.map(({ hours, label }) => {
      return html`<button type="button" aria-pressed=${hours === selectedHours} onClick=${() => onChange(hours)}>${label}</button>`
    })}
  </div>`
}

/** Shown when the selected range is longer than what the broker has in memory. */
export function ShortHistoryNotice({
  hours,
  isStored
}: {
  readonly hours: number
  readonly isStored?: boolean
}): VNode | null {
  if (hours <= 24 || isStored !== false) return null
  return html`<p class="note">
    This broker has no stored history, so at most 24 hours are shown. Check <code>console.history.max.bytes</code> and
    the log event <code>history_unavailable</code>.
  </p>`
}
