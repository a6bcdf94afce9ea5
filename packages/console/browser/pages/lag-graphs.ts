// A group's lag over time, in seconds and in records.
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { LagGraphs as Data } from '../../src/graphs.ts'
import type { Points } from '../../src/ring.ts'
import { usePolled } from '../broker.ts'
import { duration, short } from '../format.ts'
import { Graph } from '../graph.ts'
import { html } from '../html.ts'
import { NotStored, TimeRange } from '../time-range.ts'

const POLL_MS = 30_000

export function LagGraphs({ id }: { readonly id: string }): VNode {
  const [hours, setHours] = useState(1)
  const { data, problem } = usePolled<Data>(`group-graphs?id=${encodeURIComponent(id)}&hours=${hours}`, POLL_MS)
  return html`<section aria-label="Lag history">
    <div class="head">
      <h2>Lag history</h2>
      <${TimeRange} hours=${hours} onChange=${setHours} />
    </div>
    ${problem === null ? null : html`<p class="note">${problem.message}</p>`}
    <${NotStored} hours=${hours} isStored=${data?.isStored} />
    ${data === null ? null : graphsOf(data)}
  </section>`
}

function graphsOf({ lagSeconds, lag }: Data): VNode {
  const graphs = [
    tile('Lag in seconds', lagSeconds, seconds => duration(seconds * 1000)),
    tile('Lag in records', lag, short)
  ].filter(graph => graph !== null)
  if (graphs.length === 0) return html`<p class="empty">Not enough samples yet. Lag is sampled once a minute.</p>`
  return html`<div class="tiles halves">${graphs}</div>`
}

function tile(title: string, points: Points, format: (value: number) => string): VNode | null {
  if (points.values.filter(value => value !== null).length < 2) return null
  const lines = [{ label: title, color: '--in', points }]
  return html`<article class="tile" key=${title}><${Graph} title=${title} lines=${lines} format=${format} /></article>`
}
