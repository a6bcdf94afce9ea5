// What has happened to records: the fates of one record, the form that finds one, and a reader's counts and exceptions.
import type { ExceptionRange, FateCounts } from '@streambus/diagnosis/fates'
import type { VNode } from 'preact'
import { usePolled } from '../broker.ts'
import { Command, LabeledValue, MissingBrokers, Pending } from '../components.ts'
import { formatInteger, formatIsoTime, orUnknown } from '../format.ts'
import { html } from '../html.ts'
import { pageUrl, recordUrl, route, updateQuery } from '../route.ts'

const RECORD_POLL_MS = 5_000
/** A search may read the topic for seconds. */
const SEARCH_POLL_MS = 60_000
const EXCEPTIONS_SHOWN = 20
const SELECTORS = [
  ['key', 'Key'],
  ['job', 'Job id'],
  ['offset', 'Offset']
] as const
const TONES: Readonly<Record<string, string>> = {
  finished: 'good',
  skipped: 'warn',
  expired: 'bad',
  deleted: 'bad',
  dead: 'bad'
}

/** The response of GET /api/v1/topics/:name/fates. */
interface RecordFates {
  readonly records: readonly TracedRecord[]
  readonly unsearched: readonly { readonly partition: number; readonly before: number | null }[]
  readonly missing_brokers: readonly number[]
}

interface TracedRecord {
  readonly partition: number
  readonly offset: number
  readonly state: string
  readonly note: string | null
  readonly time: string | null
  readonly readers: readonly {
    readonly group: string
    readonly type: 'group' | 'queue'
    readonly fate: string
    readonly text: string
    readonly next: { readonly text: string; readonly command: string } | null
  }[]
}

function fatesPath(topic: string, parameters: Readonly<Record<string, string>>): string {
  return `../../api/v1/topics/${encodeURIComponent(topic)}/fates?${new URLSearchParams(parameters)}`
}

function traceUrl(topic: string, partition: number, offset: number): string {
  return `${pageUrl('topics', topic, 'trace')}?by=offset&partition=${partition}&value=${offset}`
}

/** The part of a record's details that shows its readers. */
export function RecordFates({ topic, partition, offset }: { topic: string; partition: number; offset: number }): VNode {
  const path = fatesPath(topic, { partition: `${partition}`, offset: `${offset}` })
  const { data, problem } = usePolled<RecordFates>(path, RECORD_POLL_MS)
  return html`<h4>Groups and queues</h4>
    ${
      data === null
        ? html`<${Pending} problem=${problem} />`
        : html`<${MissingBrokers} ids=${data.missing_brokers} /><${Readers} ...${data.records[0]} />`
    }`
}

function FateTag({ fate }: { readonly fate: string }): VNode {
  const text = fate === 'none' ? 'not its work' : fate.replace('_', ' ')
  return html`<span class=${`tag ${TONES[fate] ?? 'calm'}`}>${text}</span>`
}

function Readers({ state, note, readers }: TracedRecord): VNode {
  const isUnread = readers.length === 0 && state !== 'absent' && state !== 'aborted'
  return html`${note === null ? null : html`<p class="soft">${note}</p>`}
    ${isUnread ? html`<p class="soft">No group or queue is known to read this topic.</p>` : null}
    <ul class="fates">
      ${readers.map(
        ({ group, type, fate, text, next }) => html`<li key=${group}>
          <${FateTag} fate=${fate} />${' '}
          <a href=${pageUrl(type === 'queue' ? 'queues' : 'groups', group)}>${group}</a> ${text}.
          ${next === null ? null : html`<${Command} label=${next.text} text=${next.command} />`}
        </li>`
      )}
    </ul>`
}

/** Keeps the selection in the URL. It works without the topic, which may be deleted. */
export function Trace({ topic }: { readonly topic: string }): VNode {
  const { query } = route.value
  const by = query.get('by') ?? 'key'
  const value = query.get('value') ?? ''
  const partition = query.get('partition') ?? ''
  const onSubmit = (event: Event): void => {
    event.preventDefault()
    const form = new FormData(event.currentTarget as HTMLFormElement)
    updateQuery({ ...(Object.fromEntries(form) as Record<string, string>), before: '' })
  }
  const optional = Object.entries({ partition, before: query.get('before') ?? '' }).filter(([, text]) => text !== '')
  const parameters = { [by]: value, ...Object.fromEntries(optional) }
  return html`<form class="tools" onSubmit=${onSubmit}>
      <select name="by" aria-label="Find by" key=${by}>
        ${SELECTORS.map(([name, label]) => html`<option value=${name} selected=${name === by}>${label}</option>`)}
      </select>
      <input name="value" class="find" required autocomplete="off" aria-label="Key, job id or offset"
        placeholder="Key, job id or offset" key=${value} defaultValue=${value} />
      <input name="partition" type="number" min="0" aria-label="Partition" placeholder="Any partition"
        key=${`partition ${partition}`} defaultValue=${partition} />
      <button type="submit" class="quiet">Trace</button>
    </form>
    ${
      value === ''
        ? html`<p class="empty">Shows what each consumer group and queue has done with a record, and when.</p>`
        : html`<${TracedRecords} key=${JSON.stringify(parameters)} topic=${topic} parameters=${parameters} />`
    }`
}

function TracedRecords({ topic, parameters }: { topic: string; parameters: Record<string, string> }): VNode {
  const pollMs = 'offset' in parameters ? RECORD_POLL_MS : SEARCH_POLL_MS
  const { data, problem } = usePolled<RecordFates>(fatesPath(topic, parameters), pollMs)
  if (data === null) return html`<${Pending} problem=${problem} />`
  const { records, unsearched } = data
  return html`<${MissingBrokers} ids=${data.missing_brokers} />
    ${records.length === 0 ? html`<p class="empty">No record was found. One that was deleted is found only by its offset.</p>` : null}
    ${records.map(record => {
      const { partition, offset, time } = record
      const name = `Partition ${partition}, offset ${offset}`
      return html`<section class="traced" key=${name}>
        <h3>${time === null ? name : html`<a href=${recordUrl(topic, partition, offset)}>${name}</a> <small class="soft">${formatIsoTime(Date.parse(time))}</small>`}</h3>
        <${Readers} ...${record} />
      </section>`
    })}
    ${unsearched.length === 0 ? null : html`<p class="notice partial" role="status"><b>Not searched:</b> ${unsearched.map(unsearchedPart)}</p>`}`
}

function unsearchedPart({ partition, before }: RecordFates['unsearched'][number]): VNode {
  if (before === null) return html`<span class="share">partition ${partition}, which is unavailable</span>`
  const search = (): void => updateQuery({ partition: `${partition}`, before: `${before}` })
  return html`<button type="button" class="quiet" onClick=${search}>Partition ${partition} before offset ${before}</button>`
}

export interface FatesProps {
  readonly counts: FateCounts
  readonly exceptions: readonly ExceptionRange[]
}

/** A reader's records by fate, and its latest exceptions. */
export function Fates({ counts, exceptions }: FatesProps): VNode {
  const { waiting, inProgress, finished, ...rest } = counts
  const rare = (['skipped', 'expired', 'deleted', 'dead', 'cancelled', 'unknown'] as const).filter(
    fate => rest[fate] > 0
  )
  return html`<dl class="facts">
      <${LabeledValue} name="Waiting" value=${orUnknown(waiting)} />
      <${LabeledValue} name="In progress" value=${orUnknown(inProgress)} />
      <${LabeledValue} name="Finished" value=${formatInteger(finished)} />
      ${rare.map(fate => {
        const name = `${fate[0]?.toUpperCase()}${fate.slice(1)}`
        return html`<${LabeledValue} name=${name} value=${formatInteger(rest[fate])} isBad=${TONES[fate] === 'bad'} />`
      })}
    </dl>
    ${exceptions.length === 0 ? null : html`<${Exceptions} exceptions=${exceptions} />`}`
}

function Exceptions({ exceptions }: Pick<FatesProps, 'exceptions'>): VNode {
  return html`<table>
    <thead>
      <tr>
        <th scope="col">Latest exceptions</th>
        <th scope="col">Offsets</th>
        <th scope="col" class="wide">Reason</th>
        <th scope="col" class="wide">Time</th>
      </tr>
    </thead>
    <tbody>
      ${exceptions
        .slice(0, EXCEPTIONS_SHOWN)
        .map(({ topic, partition, fromOffset, toOffset, fate, reason, clientId, timeMs }) => {
          const offsets = toOffset - fromOffset === 1 ? `${fromOffset}` : `${fromOffset} to ${toOffset - 1}`
          const url = traceUrl(topic, partition, fromOffset)
          const client = clientId ? html` <span class="soft">by ${clientId}</span>` : null
          return html`<tr key=${`${topic} ${partition} ${fromOffset}`}>
          <th scope="row"><${FateTag} fate=${fate} /></th>
          <td><a href=${url}>${topic} <span class="soft">${partition}</span>: ${offsets}</a></td>
          <td class="wide">${reason?.replaceAll('-', ' ')}${client}</td>
          <td class="wide">${formatIsoTime(timeMs)}</td>
        </tr>`
        })}
    </tbody>
  </table>`
}
