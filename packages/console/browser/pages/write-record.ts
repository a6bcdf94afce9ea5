// The form that produces one record: a new one, or an edited copy.
import type { VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { ProduceBody, ProduceResponse, RecordJson, SchemaChoice } from '../../src/records/record-json.ts'
import type { SubjectList } from '../../src/schemas.ts'
import { changeErrorOf, type ResponseError, requestErrorOf, requestJson, token, usePolled } from '../broker.ts'
import { produceCommand } from '../command.ts'
import { Command, ErrorNotice } from '../components.ts'
import { html } from '../html.ts'
import { recordUrl, route } from '../route.ts'
import { recordFromForm, sourceTopicOf, textsOf } from '../written-record.ts'
import { fetchFullRecord } from './record.ts'

const SUBJECTS_POLL_MS = 10_000

interface WriteProps {
  readonly topic: string
  /** The bootstrap address for the equivalent command. */
  readonly bootstrap: string
}

interface ProduceResult extends ProduceResponse {
  readonly topic: string
  readonly command: string | null
}

export function WriteRecord({ topic, bootstrap }: WriteProps): VNode {
  const { query } = route.value
  const isEdit = query.has('offset')
  // Undefined while the record loads. The form waits for it, so that it cannot overwrite the user's input.
  const [record, setRecord] = useState<RecordJson | null | undefined>(isEdit ? undefined : null)
  const [problem, setProblem] = useState<ResponseError | null>(null)
  useEffect(() => {
    if (!isEdit) return
    setProblem(null)
    const recordPromise = fetchFullRecord(topic, Number(query.get('partition')), Number(query.get('offset')))
    void recordPromise.then(setRecord, (error: unknown) => setProblem(requestErrorOf(error)))
  }, [token.value])
  if (problem !== null) return html`<${ErrorNotice} problem=${problem} />`
  if (record === undefined) return html`<p class="soft">Loading…</p>`
  if (isEdit && record === null) return html`<p class="empty">This record does not exist, or has been deleted.</p>`
  return html`<${Form} record=${record} topic=${isEdit ? sourceTopicOf(topic) : topic} bootstrap=${bootstrap} />`
}

function Form({ record, topic, bootstrap }: WriteProps & { readonly record: RecordJson | null }): VNode {
  const [result, setResult] = useState<ProduceResult | null>(null)
  const [problem, setProblem] = useState<ResponseError | null>(null)
  // A second click must not write a second record.
  const [isBusy, setBusy] = useState(false)
  const [target, setTarget] = useState(topic)
  const [isTombstone, setTombstone] = useState(record?.value === null)
  const subjects = usePolled<SubjectList>(`subjects?${new URLSearchParams({ topic: target })}`, SUBJECTS_POLL_MS).data
  const onSubmit = async (event: Event): Promise<void> => {
    event.preventDefault()
    setResult(null)
    setProblem(null)
    setBusy(true)
    const body = bodyOf(new FormData(event.currentTarget as HTMLFormElement), record)
    try {
      const response = await requestJson<ProduceResponse>('records', { body })
      setResult({ topic: body.topic, ...response, command: produceCommand(body, bootstrap, response) })
    } catch (error) {
      setProblem(changeErrorOf(error))
    }
    setBusy(false)
  }
  const texts = record === null ? null : textsOf(record)
  return html`
    <form class="panel write" onSubmit=${onSubmit}>
      <label>
        Topic
        <input name="topic" required defaultValue=${topic} onChange=${(event: Event) => setTarget(inputText(event))} />
      </label>
      <label>Partition <input name="partition" type="number" min="0" placeholder="by key, or 0" /></label>
      <label class="row">
        Key <input name="key" placeholder="none" spellcheck=${false} defaultValue=${texts?.key ?? ''} />
      </label>
      <${SchemaFields} field="key" topic=${target} list=${subjects} />
      <label class="row tombstone">
        <input name="tombstone" type="checkbox" checked=${isTombstone} onChange=${() => setTombstone(!isTombstone)} />
        Tombstone: a null value, which deletes the key from a compacted topic
      </label>
      <label class="row">
        Value
        <textarea name="value" rows="8" spellcheck=${false} disabled=${isTombstone}
          defaultValue=${texts?.value ?? ''} />
      </label>
      ${isTombstone ? null : html`<${SchemaFields} field="value" topic=${target} list=${subjects} />`}
      <label class="row">
        Headers, one per line
        <textarea name="headers" rows="3" placeholder="source: console" defaultValue=${texts?.headers ?? ''}></textarea>
      </label>
      <button type="submit" class="main" disabled=${isBusy}>Write the record</button>
      <${ResultText} written=${result} />
    </form>
    <${ErrorNotice} problem=${problem} />
    ${result?.command ? html`<${Command} key=${result.command} text=${result.command} />` : null}
  `
}

function inputText(event: Event): string {
  return (event.currentTarget as HTMLInputElement).value.trim()
}

function bodyOf(form: FormData, original: RecordJson | null): ProduceBody {
  const text = (name: string): string => {
    const value = form.get(name)
    return typeof value === 'string' ? value : ''
  }
  const schemaOf = (field: string): SchemaChoice | null => {
    const mode = text(`${field}-schema`)
    const subject = text(`${field}-subject`)
    const message = text(`${field}-message`)
    return mode === 'none' ? null : { ...(mode === 'other' && { subject }), ...(message !== '' && { message }) }
  }
  const record = recordFromForm({ key: text('key'), value: text('value'), headers: text('headers') }, original)
  return {
    ...record,
    topic: text('topic').trim(),
    partition: text('partition') === '' ? null : Number(text('partition')),
    value: form.has('tombstone') ? null : (record.value ?? ''),
    keySchema: schemaOf('key'),
    valueSchema: schemaOf('value')
  }
}

interface SchemaFieldsProps {
  readonly field: 'key' | 'value'
  readonly topic: string
  /** The topic's subjects. They only label the default choice, which the broker resolves for each write. */
  readonly list: SubjectList | null
}

function SchemaFields({ field, topic, list }: SchemaFieldsProps): VNode {
  const [mode, setMode] = useState('topic')
  const title = field === 'key' ? 'Key' : 'Value'
  const subject = list?.subjects.find(({ name }) => name === `${topic}-${field}`)
  const hasMessages = mode === 'other' || (mode === 'topic' && subject?.type === 'PROTOBUF')
  const subjectInput = html`<label>${title} subject <input name=${`${field}-subject`} required /></label>`
  const messageInput = html`<label>
    ${title} message type (Protobuf) <input name=${`${field}-message`} placeholder="the first" />
  </label>`
  const warning = html`<p class="row notice partial" role="status">
    Consumers that deserialize with ${subject?.name} will fail on a plain text ${field}.
  </p>`
  return html`<div class="row schema-choice">
    <label>
      ${title} schema
      <select name=${`${field}-schema`} value=${mode} onChange=${(event: Event) => setMode(inputText(event))}>
        <option value="topic">${subject ? `${subject.name} (${subject.type}): enter JSON` : 'The topic’s subject, if any'}</option>
        <option value="other">Another subject</option>
        <option value="none">None (plain text)</option>
      </select>
    </label>
    ${mode === 'other' ? subjectInput : null}${hasMessages ? messageInput : null}
    ${mode === 'none' && subject ? warning : null}
  </div>`
}

function ResultText({ written }: { readonly written: ProduceResult | null }): VNode {
  if (written === null) return html`<span role="status" />`
  const { topic, partition, offset, keySchema, valueSchema } = written
  const notes = [keySchema, valueSchema].flatMap(schema =>
    schema ? [`Serialized with version ${schema.version} of ${schema.subject}`, ...schema.warnings] : []
  )
  return html`<span role="status">
    Written: <a href=${recordUrl(topic, partition, offset)}>partition ${partition}, offset ${offset}</a>
    ${notes.map(note => html`<br /><small class="soft">${note}</small>`)}
  </span>`
}
