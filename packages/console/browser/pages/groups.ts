// All consumer groups, those with a problem first.

import type { VNode } from 'preact'
import type { GroupList } from '../../src/groups.ts'
import type { GroupRow } from '../../src/home.ts'
import { usePolled } from '../broker.ts'
import { Filter, MatchCount, MissingBrokers, Pending } from '../components.ts'
import { duration, formatInteger, orUnknown } from '../format.ts'
import { html } from '../html.ts'
import { pageUrl, route } from '../route.ts'
import { Sparkline, spanOf, type TimeSpan } from '../sparkline.ts'

const POLL_MS = 3_000

export function GroupsPage(): VNode {
  const find = route.value.query.get('find') ?? ''
  const { data, problem } = usePolled<GroupList>(`groups?find=${encodeURIComponent(find)}`, POLL_MS)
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
            <${MatchCount} shown=${data.groups.length} found=${data.found} total=${data.total} />`
    }
    <p class="soft">Share groups are listed under <a href="#/queues">Queues</a>.</p>
  `
}

interface GroupTableProps {
  readonly groups: readonly GroupRow[]
  /** The number of groups before the search filter. */
  readonly total: number
  /** Some coordinators did not respond. */
  readonly isPartial: boolean
}

export function GroupTable({ groups, total, isPartial }: GroupTableProps): VNode {
  if (groups.length === 0 && isPartial) return html`<p class="empty">No groups found on the brokers that responded.</p>`
  if (groups.length === 0 && total > 0) return html`<p class="empty">No groups match.</p>`
  if (groups.length === 0) {
    return html`<p class="empty">There are no consumer groups yet. A group appears when a consumer
      with a <code>group.id</code> joins it or commits. The workers of job queues are under Queues.</p>`
  }
  const span = spanOf(groups.map(({ day }) => day))
  return html`<table>
    <thead>
      <tr>
        <th scope="col">Group</th>
        <th scope="col" class="number">Time lag</th>
        <th scope="col" class="wide">${span.text.replace('l', 'L')}</th>
        <th scope="col" class="number wide">Lag</th>
        <th scope="col" class="number wide">Members</th>
        <th scope="col">Status</th>
      </tr>
    </thead>
    <tbody>
      ${groups.map(group => html`<${Row} key=${group.id} group=${group} span=${span} />`)}
    </tbody>
  </table>`
}

function Row({ group, span }: { readonly group: GroupRow; readonly span: TimeSpan }): VNode {
  const { id, lag, members, day } = group
  const lagSamples = day.values.filter(value => value !== null)
  const peakLagMs = lagSamples.length === 0 ? null : Math.max(...lagSamples) * 1000
  return html`<tr>
    <th scope="row"><a href=${pageUrl('groups', id)}>${id}</a></th>
    <td class="number strong">${timeLagText(group)}</td>
    <td class="wide">
      <${Sparkline} points=${day} span=${span} title=${`Peak lag: ${orUnknown(peakLagMs, duration)}`} />
    </td>
    <td class="number wide">${orUnknown(lag)}</td>
    <td class="number wide">${formatInteger(members)}</td>
    <td><${LagStatusTag} ...${group} /></td>
  </tr>`
}

export function LagStatusTag({ reason }: Pick<GroupRow, 'reason'>): VNode | null {
  if (reason === null) return null
  const tone = reason.kind === 'up-to-date' ? 'good' : reason.cause === null ? 'calm' : 'warn'
  return html`<span class=${`tag ${tone}`} title=${reason.text}>${reason.label}</span>`
}

export function timeLagText({ lag, lagSeconds }: Pick<GroupRow, 'lag' | 'lagSeconds'>): string {
  if (lag === 0) return '0 s'
  if (lagSeconds !== null && lagSeconds < 1) return '< 1 s'
  return lagSeconds === null ? 'unknown' : duration(lagSeconds * 1000)
}
