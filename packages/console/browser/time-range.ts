// The buttons that select the time range of graphs.
import type { VNode } from 'preact'
import { html } from './html.ts'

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

export function TimeRange({ hours: selected, onChange }: TimeRangeProps): VNode {
  return html`<div class="choice" role="group" aria-label="Time range">
    ${RANGES.map(({ hours, label }) => {
      return html`<button type="button" aria-pressed=${hours === selected} onClick=${() => onChange(hours)}>${label}</button>`
    })}
  </div>`
}

/** Shown when the selected range is longer than what the broker has in memory. */
export function NotStored({ hours, isStored }: { readonly hours: number; readonly isStored?: boolean }): VNode | null {
  if (hours <= 24 || isStored !== false) return null
  return html`<p class="note">
    This broker has no stored history, so at most 24 hours are shown. Check <code>console.history.max.bytes</code> and
    the log event <code>history_unavailable</code>.
  </p>`
}
