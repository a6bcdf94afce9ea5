// Reassignments in progress, and the dialogs that start, throttle and cancel them.
import type { Reassignment, ReassignmentList } from '@streambus/admin/changes'
import type { VNode } from 'preact'
import { usePolled } from '../broker.ts'
import { ErrorNotice, MissingBrokers } from '../components.ts'
import { bytes, counted, formatInteger } from '../format.ts'
import { html } from '../html.ts'
import { pageUrl } from '../route.ts'
import { Balancing } from './balancing.ts'
import { TaskButton } from './dialog.ts'
import { FormProblem, Input, type Task } from './fields.ts'

const POLL_MS = 2_000

/** If `topic` is null, the form has a field for the topics. */
export function reassign(topic: string | null): Task {
  return {
    title: topic === null ? 'Reassign partitions' : `Reassign the partitions of ${topic}`,
    action: 'Start reassignment',
    form: html`
      ${topic === null ? html`<${Input} label="Topics" name="topics" isWide placeholder="all topics" hint="Separated by commas." />` : null}
      <${Input} label="Target brokers" name="brokers" placeholder="all live brokers" hint="Broker ids, such as 1, 2, 3." />
      <${Input} label="Replication factor" name="replicas" type="number" min="1" placeholder="unchanged" />
      <p class="soft row">With both fields empty, replicas are spread evenly over all brokers and racks.</p>
    `,
    change(fields) {
      const ids = fields.words('brokers')
      const invalidId = ids.find(id => !/^\d+$/.test(id))
      if (invalidId !== undefined) throw new FormProblem(`"${invalidId}" is not a broker id.`)
      return {
        kind: 'reassign',
        topics: topic === null ? fields.words('topics') : [topic],
        replicationFactor: fields.number('replicas'),
        brokers: ids.length === 0 ? null : [...new Set(ids.map(Number))]
      }
    }
  }
}

function cancel(topic: string | null): Task {
  return {
    title: topic === null ? 'Cancel all reassignments' : `Cancel the reassignment of ${topic}`,
    action: 'Cancel reassignment',
    isDestructive: true,
    change: () => ({ kind: 'cancel-reassignment', topics: topic === null ? [] : [topic] })
  }
}

function setThrottle(throttle: number | null): Task {
  return {
    title: 'Reassignment throttle',
    action: 'Set throttle',
    form: html`<${Input}
      label="Bytes per second" name="rate" type="number" min="1" isWide
      placeholder="unthrottled" defaultValue=${throttle ?? ''}
      hint="Limits how fast each broker copies its new replicas. It applies to the whole cluster until you remove it."
    />`,
    change: fields => ({ kind: 'set-throttle', bytesPerSecond: fields.number('rate') })
  }
}

/** Shows all topics if `topic` is null. For a single topic, renders nothing unless it is being reassigned. */
export function Reassignments({ topic }: { readonly topic: string | null }): VNode | null {
  const query = topic === null ? '' : `?${new URLSearchParams({ topic })}`
  const { data, problem } = usePolled<ReassignmentList>(`admin/reassignments${query}`, POLL_MS)
  if (problem !== null) return html`<h2>Reassignments</h2><${ErrorNotice} problem=${problem} />`
  if (data === null || (topic !== null && data.total === 0)) return null
  const { reassignments, total, throttle, missingBrokers, balance } = data
  return html`<section class="reassignments" aria-label="Reassignments">
    <div class="head">
      <h2>Reassignments</h2>
      <span class="soft">${throttle === null ? 'Unthrottled' : `Throttled to ${bytes(throttle)}/s per broker`}</span>
      <div class="actions">
        <${TaskButton} label="Throttle" task=${() => setThrottle(throttle)} />
        ${topic === null ? html`<${TaskButton} label="Reassign partitions" task=${() => reassign(null)} />` : null}
        ${total === 0 ? null : html`<${TaskButton} label=${topic === null ? 'Cancel all' : 'Cancel'} kind="quiet danger" task=${() => cancel(topic)} />`}
      </div>
    </div>
    <${MissingBrokers} ids=${missingBrokers} />
    ${total === 0 ? html`<p class="empty">No reassignment is in progress.</p>` : html`<${Table} rows=${reassignments} />`}
    ${total > reassignments.length ? html`<p class="soft">Showing ${formatInteger(reassignments.length)} of ${counted(total, 'partition')}.</p>` : null}
  </section>
  ${balance === undefined ? null : html`<${Balancing} balance=${balance} />`}`
}

function Table({ rows }: { readonly rows: readonly Reassignment[] }): VNode {
  return html`<table>
    <thead>
      <tr>
        <th scope="col">Partition</th>
        <th scope="col" class="wide">From brokers</th>
        <th scope="col">To brokers</th>
        <th scope="col">Copied</th>
      </tr>
    </thead>
    <tbody>
      ${rows.map(({ topic, partition, from, to, progress }) => {
        return html`<tr key=${`${topic} ${partition}`}>
          <th scope="row"><a href=${pageUrl('topics', topic, 'partitions')}>${topic}-${partition}</a></th>
          <td class="wide">${from.join(', ')}</td>
          <td>${to.join(', ')}</td>
          <td><${Progress} progress=${progress} /></td>
        </tr>`
      })}
    </tbody>
  </table>`
}

function Progress({ progress }: Pick<Reassignment, 'progress'>): VNode {
  if (progress === null) return html`<span class="soft">unknown</span>`
  const { copied, total } = progress
  return html`<span class="copied">
    <progress class="wide" aria-label="Copied" max=${total || 1} value=${total === 0 ? 1 : copied} />
    ${copied === total ? 'waiting for the ISR' : `${bytes(copied)} of ${bytes(total)}`}
  </span>`
}
