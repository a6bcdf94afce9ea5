// One consumer group: its lag and the cause, its partitions, its members and its membership events.
import type { GroupEvent } from '@streambus/diagnosis/lag'
import type { VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { LagGraphs as Data, Marked } from '../../src/graphs.ts'
import type { GroupPage as Page } from '../../src/groups.ts'
import { usePolled } from '../broker.ts'
import { HistoryLink, Member, MissingBrokers } from '../components.ts'
import { TaskButton } from '../dialogs/dialog.ts'
import { deleteGroup, deleteOffsets } from '../dialogs/group-tasks.ts'
import { counted, duration, formatCompact, formatInteger, formatTime, orUnknown } from '../format.ts'
import { Graph, ShortHistoryNotice, TimeRange } from '../graph.ts'
import { html } from '../html.ts'
import { pageUrl, recordUrl } from '../route.ts'
import { Sparkline, spanOf } from '../sparkline.ts'
import { Fates } from './fates.ts'
import { LagStatusTag, timeLagText } from './groups.ts'
import { ResetOffsets } from './reset-offsets.ts'

const PAGE_POLL_MS = 2_000
const EVENTS_SHOWN = 50

export function GroupPage({ id }: { readonly id: string }): VNode {
  const { data, problem } = usePolled<Page>(`group?id=${encodeURIComponent(id)}`, PAGE_POLL_MS)
  if (problem !== null) return html`<${NoGroup} id=${id} message=${problem.message} />`
  if (data === null) return html`<h1>${id}</h1><p class="soft">Loading…</p>`
  return html`
    <p class="trail"><a href="#/groups">Groups</a></p>
    <div class="head">
      <h1>${id}</h1>
      <${LagStatusTag} ...${data} />
      <${HistoryLink} subject=${`group:${id}`} />
      ${data.members > 0 ? null : html`<${TaskButton} label="Delete" kind="quiet danger" task=${() => deleteGroup(id)} />`}
    </div>
    <${MissingBrokers} ids=${data.missingBrokers} />
    <${Summary} group=${data} />
    <${LagGraphs} id=${id} />
    ${data.fates === null ? null : html`<h2>Records</h2><${Fates} ...${data.fates} />`}
    <h2>Partitions</h2>
    <${Offsets} group=${data} />
    <${UncommittedPartitions} uncommitted=${data.uncommitted} />
    <${UnsubscribedTopics} group=${data} />
    <h2>Members</h2>
    <${Consumers} group=${data} />
    <${ResetOffsets} group=${data} />
    <h2>Timeline</h2>
    <${Timeline} events=${data.events} resets=${data.resets} />
  `
}

/** Shown when a group cannot be loaded. Links to the queue page if the id belongs to a share group. */
function NoGroup({ id, message }: { readonly id: string; readonly message: string }): VNode {
  const isQueue = usePolled<unknown>(`queue?id=${encodeURIComponent(id)}`, PAGE_POLL_MS).data !== null
  if (!isQueue) return html`<h1>${id}</h1><p>${message} <a href="#/groups">All groups</a></p>`
  return html`<h1>${id}</h1><p>This is a share group. <a href=${pageUrl('queues', id)}>Show its queue</a></p>`
}

function Summary({ group }: { readonly group: Page }): VNode {
  const { reason, day, lag, state, members, protocol } = group
  const timeSpan = spanOf([day])
  const record = reason?.record ?? null
  const nextRecordUrl = record && recordUrl(record.topic, record.partition, record.offset)
  return html`<div class="summary">
    <div>
      <p class="value">${timeLagText(group)}</p>
      <p class="soft">${lag === null ? 'lag' : `lag, ${counted(lag, 'record')}`}</p>
    </div>
    <div>
      <${Sparkline} points=${day} span=${timeSpan} title=${`Time lag during the ${timeSpan.text}`} />
      <p class="soft">${timeSpan.text}</p>
    </div>
    <div class="words">
      <p>${reason?.text}</p>
      ${reason === null || reason.next === '' ? null : html`<p class="next">${reason.next}</p>`}
      ${reason?.kind === 'waiting' ? html`<p><a href="#/transactions">Show transactions</a></p>` : null}
      ${nextRecordUrl === null ? null : html`<p><a href=${nextRecordUrl}>Show the next record</a></p>`}
      <p class="soft">${state}, ${counted(members, 'member')}${protocol === '' ? '' : `, assignor ${protocol}`}</p>
    </div>
  </div>`
}

function Offsets({ group: { offsets, consumers, day } }: { readonly group: Page }): VNode {
  if (offsets.length === 0) return html`<p class="empty">The group has no committed offsets.</p>`
  const nowMs = day.times.at(-1) ?? Date.now()
  return html`<table>
    <thead>
      <tr>
        <th scope="col">Partition</th>
        <th scope="col" class="number">Time lag</th>
        <th scope="col" class="number">Lag</th>
        <th scope="col" class="number wide">Committed offset</th>
        <th scope="col" class="number wide">Last commit</th>
        <th scope="col" class="wide">Consumer</th>
      </tr>
    </thead>
    <tbody>
      ${offsets.map(({ topic, partition, committed, committedMs, lag, lagSeconds, lost }) => {
        return html`<tr key=${`${topic} ${partition}`}>
          <th scope="row">${topic} <span class="soft">${partition}</span></th>
          <td class="number strong">${timeLagText({ lag, lagSeconds })}</td>
          <td class="number">
            ${orUnknown(lag)}${lost ? html` <span class="tag bad">${formatInteger(lost)} deleted unread</span>` : null}
          </td>
          <td class="number wide">
            ${lag === 0 ? formatInteger(committed) : html`<a href=${recordUrl(topic, partition, committed)}>${formatInteger(committed)}</a>`}
          </td>
          <td class="number wide">${formatTime(committedMs, nowMs)}</td>
          <td class="wide">${ownerOf(consumers, topic, partition)}</td>
        </tr>`
      })}
    </tbody>
  </table>`
}

function ownerOf(consumers: Page['consumers'], topic: string, partition: number): VNode {
  const owner = consumers.find(({ partitions }) =>
    partitions.some(each => each.topic === topic && each.partitions.includes(partition))
  )
  if (owner === undefined) return html`<span class="soft">unassigned</span>`
  return html`<${Member} clientId=${owner.client} memberId=${owner.id} />`
}

function UncommittedPartitions({ uncommitted }: { readonly uncommitted: Page['uncommitted'] }): VNode | null {
  if (uncommitted.length === 0) return null
  const names = uncommitted.map(
    ({ topic, partitions, lag }) => `${topic} ${partitions.join(', ')} (lag ${orUnknown(lag)})`
  )
  return html`<p class="soft">Without a committed offset, lag counts from the first fetch: ${names.join('; ')}.</p>`
}

function UnsubscribedTopics({ group: { id, unsubscribed } }: { readonly group: Page }): VNode | null {
  if (unsubscribed.length === 0) return null
  return html`<section aria-label="Unsubscribed topics">
    <h2>Unsubscribed topics</h2>
    <p class="soft">The group has left these topics, so their offsets do not count as lag.</p>
    <table>
      <tbody>
        ${unsubscribed.map(({ topic, committedMs }) => {
          return html`<tr key=${topic}>
            <th scope="row"><a href=${pageUrl('topics', topic)}>${topic}</a></th>
            <td class="wide">last commit ${formatTime(committedMs, Date.now())}</td>
            <td class="number">
              <${TaskButton} label="Delete offsets" name=${`Delete offsets of ${topic}`} kind="quiet danger"
                task=${() => deleteOffsets(id, topic)} />
            </td>
          </tr>`
        })}
      </tbody>
    </table>
  </section>`
}

function Consumers({ group: { consumers } }: { readonly group: Page }): VNode {
  if (consumers.length === 0) return html`<p class="empty">The group has no members.</p>`
  return html`<table>
    <thead>
      <tr>
        <th scope="col">Client id and member id</th>
        <th scope="col">Host</th>
        <th scope="col">Assignment</th>
      </tr>
    </thead>
    <tbody>
      ${consumers.map(({ id, client, host, partitions }) => {
        return html`<tr key=${id}>
          <th scope="row"><${Member} clientId=${client} memberId=${id} /></th>
          <td>${host}</td>
          <td>${partitions.length === 0 ? html`<span class="soft">none</span>` : null}
            ${partitions.map(each => html`<span class="share"><a href=${pageUrl('topics', each.topic)}>${each.topic}</a> ${each.partitions.join(', ')}</span>`)}
          </td>
        </tr>`
      })}
    </tbody>
  </table>`
}

function Timeline({ events, resets }: Pick<Page, 'events' | 'resets'>): VNode {
  const entries = [...events.map(event => ({ ...event, text: textOf(event) })), ...resets].sort(
    (a, b) => b.timeMs - a.timeMs
  )
  if (entries.length === 0) return html`<p class="empty">No events are recorded.</p>`
  return html`<ol class="timeline">
    ${entries.slice(0, EVENTS_SHOWN).map(({ id, timeMs, text }) => {
      return html`<li key=${id}><time>${formatTime(timeMs, Date.now())}</time> <span>${text}</span></li>`
    })}
  </ol>`
}

const MEMBER_TEXTS = {
  joined: 'joined',
  left: 'left',
  expired: 'was removed: its session timed out',
  fenced: 'was fenced by another member with the same group.instance.id'
}

function textOf(event: GroupEvent): VNode {
  if (event.kind === 'rebalance-started') {
    return html`Rebalance started: <span class="soft">${event.reason.replaceAll('_', ' ')}</span>`
  }
  if (event.kind === 'rebalance-ended') return html`Rebalance completed in ${duration(event.durationMs)}`
  return html`<b><${Member} clientId=${event.clientId} memberId=${event.memberId} /></b> ${MEMBER_TEXTS[event.kind]}`
}

const GRAPH_POLL_MS = 30_000

export function LagGraphs({ id }: { readonly id: string }): VNode {
  const [hours, setHours] = useState(1)
  const { data, problem } = usePolled<Marked<Data>>(
    `group-graphs?id=${encodeURIComponent(id)}&hours=${hours}`,
    GRAPH_POLL_MS
  )
  return html`<section aria-label="Lag history">
    <div class="head">
      <h2>Lag history</h2>
      <${TimeRange} hours=${hours} onChange=${setHours} />
    </div>
    ${problem === null ? null : html`<p class="note">${problem.message}</p>`}
    <${ShortHistoryNotice} hours=${hours} isStored=${data?.isStored} />
    ${data === null ? null : graphsOf(data, `group:${id}`)}
  </section>`
}

function graphsOf({ lagSeconds, lag, marks }: Marked<Data>, subject: string): VNode {
  const graphs = [
    { title: 'Lag in seconds', points: lagSeconds, format: (seconds: number) => duration(seconds * 1000) },
    { title: 'Lag in records', points: lag, format: formatCompact }
  ]
    .filter(({ points }) => points.values.filter(value => value !== null).length >= 2)
    .map(({ title, points, format }) => {
      const props = { title, lines: [{ label: title, color: '--in', points }], format, marks, subject }
      return html`<article class="tile" key=${title}><${Graph} ...${props} /></article>`
    })
  if (graphs.length === 0) return html`<p class="empty">Not enough samples yet. Lag is sampled once a minute.</p>`
  return html`<div class="tiles halves">${graphs}</div>`
}
