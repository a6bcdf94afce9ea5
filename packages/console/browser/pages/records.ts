// The records page of a topic: browse, search and live tail.

import { signal } from '@preact/signals'
import type { VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { PartitionProblem, RecordJson, TransactionStatus } from '../../src/records/record-json.ts'
import { consumeCommand } from '../command.ts'
import { Command, ErrorNotice } from '../components.ts'
import { counted, formatInteger, formatTime } from '../format.ts'
import { html } from '../html.ts'
import { type StreamHandle, useRecords } from '../record-stream.ts'
import { route } from '../route.ts'
import { FieldText, RecordDetails } from './record.ts'
import { queryOf, RecordFilter } from './record-filter.ts'

/** The style sheets' breakpoint for phone screens. Below this width, tables have fewer columns. */
const phoneQuery = matchMedia('(max-width: 700px)')

const isNarrow = signal(phoneQuery.matches)

phoneQuery.addEventListener('change', () => void (isNarrow.value = phoneQuery.matches))

const START_POSITIONS = [
  ['', 'Newest first'],
  ['live', 'Live'],
  ['oldest', 'Oldest first'],
  ['time', 'From a time'],
  ['offset', 'From an offset']
] as const
interface RecordsProps {
  readonly topic: string
  readonly partitions: number
  /** The bootstrap address for the equivalent command. */
  readonly bootstrap: string
}

export function Records({ topic, partitions, bootstrap }: RecordsProps): VNode {
  const pageQuery = route.value.query
  const query = queryOf(topic, pageQuery)
  const stream = useRecords(query)
  return html`
    <${RecordFilter} partitions=${partitions} starts=${START_POSITIONS} hasKinds />
    <${Status} stream=${stream} />
    <${Problems} stream=${stream} />
    <${ErrorNotice} problem=${stream.problem} />
    <${RecordTable} topic=${topic} stream=${stream} />
    ${
      stream.nextCursor !== null && !stream.isRunning && pageQuery.get('from') !== 'live'
        ? html`<p class="more"><button type="button" onClick=${stream.resume}>Continue</button></p>`
        : null
    }
    ${query.get('show') === 'committed' ? null : html`<${Command} text=${consumeCommand(topic, query, bootstrap)} />`}
  `
}

function Status({ stream }: { readonly stream: StreamHandle }): VNode {
  const { records, done, total, skipped, isRunning, nextCursor, stop } = stream
  const isLive = route.value.query.get('from') === 'live'
  const fraction = total === 0 ? 1 : done / total
  const countText = counted(records.length, 'record')
  const suffix = skipped > 0 ? `, and ${formatInteger(skipped)} skipped because they arrived too fast` : ''
  const isSearch = (route.value.query.get('find') ?? '') !== ''
  const scannedText = isSearch
    ? `, ${Math.floor(fraction * 100)} % of ${formatInteger(total)} scanned`
    : ` of ${formatInteger(total)}`
  return html`<div class="standing" role="status">
    ${
      isLive
        ? html`<span class=${isRunning ? 'pulse' : ''}>${isRunning ? 'Live' : 'Stopped'}: ${countText}${suffix}</span>`
        : html`<span>${countText}${nextCursor === null ? '' : scannedText}</span>`
    }
    ${isRunning && !isLive ? html`<progress value=${fraction} aria-label="Scanned" />` : null}
    ${isRunning ? html`<button type="button" onClick=${stop}>Stop</button>` : null}
  </div>`
}

function Problems({ stream: { records, unavailable, undecodable } }: { readonly stream: StreamHandle }): VNode | null {
  const subjectOf = (group: readonly PartitionProblem[]): string =>
    group.length === 1
      ? `Partition ${group[0]?.partition} is`
      : `Partitions ${group.map(each => each.partition).join(', ')} are each`
  const schemaProblem = records.map(({ key, value }) => value?.schemaProblem ?? key?.schemaProblem).find(Boolean)
  const sentences = [
    ...Array.from(
      Map.groupBy(unavailable, ({ reason }) => reason),
      ([reason, group]) => `${subjectOf(group)} unavailable: ${reason}.`
    ),
    ...undecodable.map(({ partition, reason }) => `In partition ${partition}, ${reason}.`),
    ...(schemaProblem === undefined ? [] : [`Records with a schema are shown as bytes: ${schemaProblem}.`])
  ]
  if (sentences.length === 0) return null
  return html`<p class="notice partial" role="alert"><b>These results are incomplete.</b> ${sentences.join(' ')}</p>`
}

function RecordTable({ topic, stream }: { readonly topic: string; readonly stream: StreamHandle }): VNode | null {
  const linkedId = route.value.query.get('open') ?? ''
  const [expandedId, setExpandedId] = useState(linkedId)
  useEffect(() => setExpandedId(linkedId), [linkedId])
  const { records, isRunning, nextCursor, problem } = stream
  if (records.length === 0) {
    if (problem !== null) return null
    const emptyText =
      nextCursor === null ? 'There is no such record.' : 'No record was found in what could be read so far.'
    return html`<p class="empty">${isRunning ? 'Nothing so far…' : emptyText}</p>`
  }
  return html`<table class="records">
    <thead>
      <tr>
        <th scope="col">Time</th>
        <th scope="col" class="number wide">Partition</th>
        <th scope="col" class="number wide">Offset</th>
        <th scope="col">Key</th>
        <th scope="col">Value</th>
      </tr>
    </thead>
    <tbody>
      ${records.map(record => {
        const id = `${record.partition}@${record.offset}`
        const isOpen = id === expandedId
        const toggle = (): void => setExpandedId(isOpen ? '' : id)
        return html`<${Row} key=${id} topic=${topic} record=${record} isOpen=${isOpen} toggle=${toggle} />`
      })}
    </tbody>
  </table>`
}

interface RowProps {
  readonly topic: string
  readonly record: RecordJson
  readonly isOpen: boolean
  readonly toggle: () => void
}

/** Why read_committed consumers do not see a record. */
const TRANSACTION_TAGS: Record<TransactionStatus, readonly [label: string, kind: string, title: string]> = {
  open: ['open', 'warn', 'Its transaction is open: read_committed consumers wait until it ends.'],
  aborted: ['aborted', 'bad', 'Its transaction was aborted: read_committed consumers never see it.'],
  marker: ['marker', 'calm', 'A control record that commits or aborts a transaction. Consumers do not receive it.']
}

function TxnTag({ fate }: { readonly fate: TransactionStatus }): VNode {
  const [label, kind, title] = TRANSACTION_TAGS[fate]
  return html`<span class=${`tag ${kind}`} title=${title}>${label}</span> `
}

function Row({ topic, record, isOpen, toggle }: RowProps): VNode {
  const { partition, offset, timeMs, fate, key, value, deadLetter } = record
  // A colspan above the column count would shrink the other columns.
  const columns = isNarrow.value ? 3 : 5
  return html`
    <tr class=${isOpen ? 'open' : ''} onClick=${toggle}>
      <td>
        <button type="button" class="plain" aria-expanded=${isOpen}>
          ${timeMs < 0 ? '–' : formatTime(timeMs, Date.now())}
        </button>
      </td>
      <td class="number wide">${partition}</td>
      <td class="number wide">${formatInteger(offset)}</td>
      <td class="key"><${FieldText} field=${key} /></td>
      <td class="line">
        ${fate === null ? null : html`<${TxnTag} fate=${fate} />`}<${FieldText} field=${value} />
        ${deadLetter?.error ? html`<div class="line"><span class="tag warn">error</span> ${deadLetter.error}</div>` : null}
      </td>
    </tr>
    ${isOpen ? html`<tr><td colspan=${columns} class="details"><${RecordDetails} topic=${topic} record=${record} /></td></tr>` : null}
  `
}
