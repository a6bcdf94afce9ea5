// Notices about the state of a page's data: loading, failed, or partial.
import type { VNode } from 'preact'
import { Refusal } from './access.ts'
import type { Refused } from './broker.ts'
import { html } from './html.ts'

/** What a page shows until it has data. */
export function Pending({ problem }: { readonly problem: Refused | null }): VNode {
  return problem === null ? html`<p class="soft">Loading…</p>` : html`<${Refusal} problem=${problem} />`
}

/** 'broker 2', 'brokers 2, 4'. */
function brokerList(ids: readonly number[]): string {
  return `${ids.length === 1 ? 'broker' : 'brokers'} ${ids.join(', ')}`
}

export function MissingBrokers({ ids }: { readonly ids: readonly number[] }): VNode | null {
  if (ids.length === 0) return null
  return html`<p class="notice partial" role="status">
    <b>Partial result:</b> ${brokerList(ids)} did not respond. Lists and totals may be incomplete.
  </p>`
}
