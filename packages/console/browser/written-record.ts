// Converts between a record and the texts of the produce form. Pure.
import type { Produced, ShownRecord } from '../src/records/record-json.ts'

export interface RecordTexts {
  readonly key: string
  readonly value: string
  /** One per line; a line that begins with a space continues the previous value. */
  readonly headers: string
}

type Parts = Pick<ShownRecord, 'key' | 'value' | 'headers'>

/** As a browser's form fields hold them: without \r, and the key on one line. */
export function textsOf({ key, value, headers }: Parts): RecordTexts {
  const lines = headers.map(({ name, value: its }) => `${name}: ${unix(its?.text ?? '').replaceAll('\n', '\n ')}`)
  return {
    key: (key?.text ?? '').replaceAll(/[\r\n]/g, ''),
    value: unix(value?.text ?? ''),
    headers: unix(lines.join('\n'))
  }
}

/** `edited`: null for a new record. Unchanged fields keep their bytes, even those that a form cannot show. */
export function producedOf(typed: RecordTexts, edited: Parts | null): Pick<Produced, 'key' | 'value' | 'headers'> {
  // An empty key field means a null key.
  const fresh = { key: typed.key || null, value: typed.value, headers: headersOf(typed.headers) }
  if (edited === null) return fresh
  const shown = textsOf(edited)
  const { key, value, headers } = edited
  return {
    key: typed.key === shown.key ? (key?.text ?? null) : fresh.key,
    value: typed.value === shown.value ? (value?.text ?? null) : fresh.value,
    headers:
      typed.headers === shown.headers
        ? headers.map(({ name, value: its }) => ({ name, value: its?.text ?? null }))
        : fresh.headers
  }
}

function headersOf(text: string): Produced['headers'] {
  return text
    .split(/\n(?! )/)
    .filter(each => each.trim() !== '')
    .map(each => {
      const [name = '', value = ''] = each.split(/: ?(.*)/s)
      return { name: name.trim(), value: value.replaceAll('\n ', '\n') }
    })
}

function unix(text: string): string {
  return text.replaceAll(/\r\n?/g, '\n')
}

const FAILED = /[._-](dlq|dlt|dead[._-]?letters?|retry|errors?|failed)$/i

/** The source topic of a dead letter topic, by its suffix; any other topic maps to itself. */
export function homeTopicOf(topic: string): string {
  return topic.replace(FAILED, '')
}
