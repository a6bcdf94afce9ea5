// Lists hanging transactions, then all transactional ids, sorted by how long their transaction has been open.
import type { VNode } from 'preact'
import type { TransactionList, TransactionRow } from '../../src/transactions.ts'
import { usePolled } from '../broker.ts'
import { Filter, MatchCount, MissingBrokers, Pending } from '../components.ts'
import { counted, duration, formatInteger, formatTime, orUnknown } from '../format.ts'
import { html } from '../html.ts'
import { pageUrl, recordUrl, route } from '../route.ts'
import { Abort } from './abort.ts'

const POLL_MS = 2_000

/** The label and tag style of each of Kafka's transaction states. */
const STATES: Readonly<Record<string, readonly [text: string, kind: string]>> = {
  Empty: ['idle', 'calm'],
  Ongoing: ['open', 'warn'],
  PrepareCommit: ['committing', 'calm'],
  PrepareAbort: ['aborting', 'calm'],
  CompleteCommit: ['committed', 'good'],
  CompleteAbort: ['aborted', 'calm'],
  PrepareEpochFence: ['fencing', 'calm'],
  Dead: ['expired', 'calm']
}

export function TransactionsPage(): VNode {
  const find = route.value.query.get('find') ?? ''
  const { data, problem } = usePolled<TransactionList>(`transactions?find=${encodeURIComponent(find)}`, POLL_MS)
  return html`
    <div class="head">
      <h1>Transactions</h1>
      <${Filter} label="Find a transactional id" find=${find} />
    </div>
    ${data === null ? html`<${Pending} problem=${problem} />` : html`<${Lists} list=${data} />`}
  `
}

function Lists({
  list: { hanging, transactions, found, total, missingBrokers }
}: {
  readonly list: TransactionList
}): VNode {
  return html`
    <${MissingBrokers} ids=${missingBrokers} />
    ${hanging.length === 0 ? null : html`<${HangingTransactions} hanging=${hanging} />`}
    <${Table} transactions=${transactions} total=${total} missingBrokers=${missingBrokers} />
    <${MatchCount} shown=${transactions.length} found=${found} total=${total} />
  `
}

function HangingTransactions({ hanging }: Pick<TransactionList, 'hanging'>): VNode {
  return html`<section aria-label="Hanging">
    <h2>${counted(hanging.length, 'hanging transaction')}</h2>
    <p>
      The transaction coordinator has no record of a hanging transaction, so it never times out. It blocks
      read_committed consumers until you abort it.
    </p>
    <ul class="findings">
      ${hanging.map(({ lastTimestampMs, waiting, ...transaction }) => {
        const { topic, partition, producerId, firstOffset } = transaction
        const firstRecordUrl = recordUrl(topic, partition, firstOffset)
        const partitions = [{ topic, partition, undecided: firstOffset, waiting }]
        return html`<li class="warning" key=${`${topic} ${partition} ${producerId}`}>
          <h3>${topic}-${partition}</h3>
          <p>
            Open since <a href=${firstRecordUrl}>offset ${formatInteger(firstOffset)}</a>, last written to at${' '}
            ${formatTime(lastTimestampMs, Date.now())}. Blocked records: ${orUnknown(waiting)}.
          </p>
          <${Abort} target=${{ kind: 'hanging', ...transaction }} places=${partitions} />
        </li>`
      })}
    </ul>
  </section>`
}

function Table({ transactions, total, missingBrokers }: TransactionList): VNode {
  if (transactions.length === 0 && missingBrokers.length > 0) {
    return html`<p class="empty">No transactional ids found on the brokers that responded.</p>`
  }
  if (transactions.length === 0) {
    const text = 'There are no transactional ids. One appears when a producer sets transactional.id.'
    return html`<p class="empty">${total === 0 ? text : 'No transactional ids match.'}</p>`
  }
  return html`<table>
    <thead>
      <tr>
        <th scope="col">Transactional id</th>
        <th scope="col">State</th>
        <th scope="col" class="number">Open for</th>
        <th scope="col" class="number wide">Timeout</th>
        <th scope="col" class="number wide">Partitions</th>
        <th scope="col" class="number wide">Last update</th>
      </tr>
    </thead>
    <tbody>
      ${transactions.map(({ id, openMs, timeoutMs, partitions, updatedMs, state }) => {
        return html`<tr key=${id}>
          <th scope="row"><a href=${pageUrl('transactions', id)}>${id}</a></th>
          <td><${State} state=${state} /></td>
          <td class="number strong">${openMs === null ? '–' : duration(openMs)}</td>
          <td class="number wide">${duration(timeoutMs)}</td>
          <td class="number wide">${openMs === null ? '–' : formatInteger(partitions)}</td>
          <td class="number wide">${formatTime(updatedMs, Date.now())}</td>
        </tr>`
      })}
    </tbody>
  </table>`
}

export function State({ state }: Pick<TransactionRow, 'state'>): VNode {
  const [text, kind] = STATES[state] ?? [state, 'calm']
  return html`<span class=${`tag ${kind}`}>${text}</span>`
}
