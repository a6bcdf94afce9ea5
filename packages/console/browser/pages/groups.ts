// All consumer groups, sorted by lag.

import type { VNode } from 'preact'
import type { GroupList } from '../../src/groups.ts'
import { usePolled } from '../broker.ts'
import { whole } from '../format.ts'
import { html } from '../html.ts'
import { amend, route } from '../route.ts'
import { MissingBrokers, Pending } from '../status.ts'
import { GroupTable } from './group-table.ts'

const LIVE_MS = 3_000

export function GroupsPage(): VNode {
  const find = route.value.query.get('find') ?? ''
  const { data, problem } = usePolled<GroupList>(`groups?find=${encodeURIComponent(find)}`, LIVE_MS)
  return html`
    <div class="head">
      <h1>Consumer groups</h1>
      <${Filter} label="Find a group" find=${find} />
    </div>
    ${
      data === null
        ? html`<${Pending} problem=${problem} />`
        : html`<${MissingBrokers} ids=${data.missingBrokers} />
            <${GroupTable} groups=${data.groups} total=${data.total} isPartial=${data.missingBrokers.length > 0} />
            <${Shown} shown=${data.groups.length} found=${data.found} total=${data.total} />`
    }
    <p class="soft">Share groups are listed under <a href="#/queues">Queues</a>.</p>
  `
}

export function Filter({ label, find }: { readonly label: string; readonly find: string }): VNode {
  const onInput = (event: Event): void => amend({ find: (event.currentTarget as HTMLInputElement).value })
  return html`<input type="search" class="filter" aria-label=${label} placeholder=${label} value=${find} onInput=${onInput} />`
}

/** Reports the rows that a list omits. */
export function Shown({ shown, found, total }: Readonly<Record<'shown' | 'found' | 'total', number>>): VNode | null {
  if (shown === total) return null
  const rest = shown < found ? ` Showing the first ${whole(shown)}: narrow the search to see the others.` : ''
  return html`<p class="soft">${whole(found)} of ${whole(total)} match.${rest}</p>`
}
