// Tests that an edited record keeps the fields that the user has not changed.
import { expect, test } from 'vitest'
import { recordFromForm, textsOf } from '../browser/written-record.ts'
import type { Field } from '../src/records/record-json.ts'

const TRACE = 'java.lang.Error: x\n\tat A.b(C.java:12)\n\n at D.e(F.java:3)'
const field = (text: string): Field => ({ kind: 'text', text, bytes: text.length, isCut: false })

const FAILED = {
  key: field('a\nb'),
  value: field('one\r\ntwo'),
  headers: [
    { name: 'trace', value: field(TRACE) },
    { name: 'padded', value: field(' v ') },
    { name: 'none', value: null }
  ]
}

test('unchanged fields are sent unchanged', () => {
  expect(recordFromForm(textsOf(FAILED), FAILED)).toEqual({
    key: 'a\nb',
    value: 'one\r\ntwo',
    headers: [
      { name: 'trace', value: TRACE },
      { name: 'padded', value: ' v ' },
      { name: 'none', value: null }
    ]
  })
  const tombstone = { key: field(''), value: null, headers: [] }
  expect(recordFromForm(textsOf(tombstone), tombstone)).toEqual({ key: '', value: null, headers: [] })
})

test('a header of several lines stays one when another is added', () => {
  const texts = textsOf(FAILED)
  const { headers } = recordFromForm({ ...texts, headers: `${texts.headers}\nby: me` }, FAILED)
  expect(headers).toEqual([
    { name: 'trace', value: TRACE },
    { name: 'padded', value: ' v ' },
    { name: 'none', value: '' },
    { name: 'by', value: 'me' }
  ])
})

test('a new record has what was typed', () => {
  expect(recordFromForm({ key: '', value: '', headers: 'a:1\n\n b : x:y\n' }, null)).toEqual({
    key: null,
    value: '',
    headers: [
      { name: 'a', value: '1' },
      { name: 'b', value: 'x:y' }
    ]
  })
})
