// Converts between a record and the texts of the produce form.
import type { ProduceBody, RecordJson } from '../src/records/record-json.ts'

export interface RecordTexts {
  readonly key: string
  readonly value: string
  /** One header per line. A line that begins with a space continues the previous header's value. */
  readonly headers: string
}

type RecordFields = Pick<RecordJson, 'key' | 'value' | 'headers'>

/** The record's fields as a browser form stores them: without \r, and with the key on one line. */
export function textsOf({ key, value, headers }: RecordFields): RecordTexts {
  const lines = headers.map(
    ({ name, value: field }) => `${name}: ${withLfEndings(field?.text ?? '').replaceAll('\n', '\n ')}`
  )
  return {
    key: (key?.text ?? '').replaceAll(/[\r\n]/g, ''),
    value: withLfEndings(value?.text ?? ''),
    headers: withLfEndings(lines.join('\n'))
  }
}

/** `original` is null for a new record. Unchanged fields keep their bytes, even those that a form cannot show. */
export function recordFromForm(
  formTexts: RecordTexts,
  original: RecordFields | null
): Pick<ProduceBody, 'key' | 'value' | 'headers'> {
  // An empty key field means a null key.
  const formRecord = { key: formTexts.key || null, value: formTexts.value, headers: headersOf(formTexts.headers) }
  if (original === null) return formRecord
  const originalTexts = textsOf(original)
  const { key, value, headers } = original
  return {
    key: formTexts.key === originalTexts.key ? (key?.text ?? null) : formRecord.key,
    value: formTexts.value === originalTexts.value ? (value?.text ?? null) : formRecord.value,
    headers:
      formTexts.headers === originalTexts.headers
        ? headers.map(({ name, value: field }) => ({ name, value: field?.text ?? null }))
        : formRecord.headers
  }
}

function headersOf(text: string): ProduceBody['headers'] {
  return text
    .split(/\n(?! )/)
    .filter(each => each.trim() !== '')
    .map(each => {
      const [name = '', value = ''] = each.split(/: ?(.*)/s)
      return { name: name.trim(), value: value.replaceAll('\n ', '\n') }
    })
}

function withLfEndings(text: string): string {
  return text.replaceAll(/\r\n?/g, '\n')
}

const DEAD_LETTER_SUFFIX = /[._-](dlq|dlt|dead[._-]?letters?|retry|errors?|failed)$/i

/** The source topic of a dead letter topic, by its suffix; any other topic maps to itself. */
export function sourceTopicOf(topic: string): string {
  return topic.replace(DEAD_LETTER_SUFFIX, '')
}
