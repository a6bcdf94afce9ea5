// The form that produces one record: a new one, or an edited copy.
import type { VNode } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { RecordJson } from '../../src/records/record-json.ts'
import { changeErrorOf, type ResponseError, requestErrorOf, requestJson, token } from '../broker.ts'
import { produceCommand } from '../command.ts'
import { Command, ErrorNotice } from '../components.ts'
import { html } from '../html.ts'
import { recordUrl, route } from '../route.ts'
import { recordFromForm, sourceTopicOf, textsOf } from '../written-record.ts'
import { fetchFullRecord } from './record.ts'

interface WriteProps {
  readonly topic: string
  /** The bootstrap address for the equivalent command. */
  readonly bootstrap: string
}

interface ProduceResult {
  readonly topic: string
  readonly partition: number
  readonly offset: number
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
  const onSubmit = async (event: Event): Promise<void> => {
    event.preventDefault()
    setResult(null)
    setProblem(null)
    setBusy(true)
    const form = new FormData(event.currentTarget as HTMLFormElement)
    const text = (name: string): string => {
      const value = form.get(name)
      return typeof value === 'string' ? value : ''
    }
    const formTexts = { key: text('key'), value: text('value'), headers: text('headers') }
    const body = { topic: text('topic').trim(), partition: null, ...recordFromForm(formTexts, record) }
    try {
      const position = await requestJson<Pick<ProduceResult, 'partition' | 'offset'>>('records', { body })
      setResult({ topic: body.topic, ...position, command: produceCommand(body, bootstrap) })
    } catch (error) {
      setProblem(changeErrorOf(error))
    }
    setBusy(false)
  }
  const texts = record === null ? null : textsOf(record)
  return html`
    <form class="panel write" onSubmit=${onSubmit}>
      <label>
        Key <input name="key" placeholder="none" spellcheck=${false} defaultValue=${texts?.key ?? ''} />
      </label>
      <label>Topic <input name="topic" required defaultValue=${topic} /></label>
      <label class="row">
        Value
        <textarea name="value" rows="10" spellcheck=${false} defaultValue=${texts?.value ?? ''}></textarea>
      </label>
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

function ResultText({ written }: { readonly written: ProduceResult | null }): VNode {
  if (written === null) return html`<span role="status" />`
  const { topic, partition, offset } = written
  return html`<span role="status">
    Written: <a href=${recordUrl(topic, partition, offset)}>partition ${partition}, offset ${offset}</a>
  </span>`
}
