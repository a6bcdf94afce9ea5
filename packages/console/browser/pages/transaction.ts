// The page of one transactional id: its open transaction, the partitions that it blocks, and the option to abort it.
import type { VNode } from 'preact'
import type { BlockedPartition, TransactionPage as Page } from '../../src/transactions.ts'
import { usePolled } from '../broker.ts'
import { MissingBrokers } from '../components.ts'
import { duration, formatTime, orUnknown } from '../format.ts'
import { html } from '../html.ts'
import { pageUrl, recordUrl } from '../route.ts'
import { Abort } from './abort.ts'
import { State } from './transactions.ts'

const POLL_MS = 2_000

export function TransactionPage({ id }: { readonly id: string }): VNode {
  const { data, problem } = usePolled<Page>(`transaction?id=${encodeURIComponent(id)}`, POLL_MS)
  if (problem !== null)
    return html`<h1>${id}</h1><p>${problem.message} <a href="#/transactions">All transactions</a></p>`
  if (data === null) return html`<h1>${id}</h1><p class="soft">Loading…</p>`
  const { state, openMs, timeoutMs, updatedMs, producerId, producerEpoch, places } = data
  const abortTarget = { kind: 'known', id, producerId, producerEpoch }
  const lastUpdateText = `Last update: ${formatTime(updatedMs, Date.now())}.`
  const statusText =
    openMs === null
      ? `No transaction is open. ${lastUpdateText}`
      : `Open for ${duration(openMs)}. The coordinator aborts it at its timeout of ${duration(timeoutMs)}.`
  return html`
    <p class="trail"><a href="#/transactions">Transactions</a></p>
    <div class="head">
      <h1>${id}</h1>
      <${State} state=${state} />
    </div>
    <${MissingBrokers} ids=${data.missingBrokers} />
    <p>${statusText}</p>
    <p class="soft">Producer ${producerId}, epoch ${producerEpoch}.</p>
    ${openMs === null ? null : html`<${BlockedPartitions} places=${places} />`}
    ${
      state === 'Ongoing'
        ? html`<h2>Abort</h2>
            <${Abort} key=${producerEpoch} target=${abortTarget} places=${places} />`
        : null
    }
  `
}

function BlockedPartitions({ places }: { readonly places: readonly BlockedPartition[] }): VNode {
  return html`
    <h2>Partitions</h2>
    <table>
      <thead>
        <tr>
          <th scope="col">Partition</th>
          <th scope="col" class="number">Last stable offset</th>
          <th scope="col" class="number">Blocked records</th>
        </tr>
      </thead>
      <tbody>
        ${places.map(({ topic, partition, undecided, waiting }) => {
          const url = undecided === null || waiting === 0 ? null : recordUrl(topic, partition, undecided)
          return html`<tr key=${`${topic} ${partition}`}>
            <th scope="row">
              <a href=${pageUrl('topics', topic)}>${topic}</a> <span class="soft">${partition}</span>
            </th>
            <td class="number">
              ${url === null ? orUnknown(undecided) : html`<a href=${url}>${orUnknown(undecided)}</a>`}
            </td>
            <td class="number strong">${orUnknown(waiting)}</td>
          </tr>`
        })}
      </tbody>
    </table>
    <p class="soft">Only consumers with <code>isolation.level=read_committed</code> are blocked.</p>
  `
}
