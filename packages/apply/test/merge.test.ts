// Tests how several resource files are combined.
import { expect, it } from 'vitest'
import { loadSpec, mergeSpecs } from '../src/index.ts'

const merge = (...texts: string[]) => mergeSpecs(texts.map((text, i) => loadSpec(`f${i}`, {}, Buffer.from(text))))
const withoutPositions = (value: unknown): string =>
  JSON.stringify(value, (key, each) =>
    key === 'at' || key === 'file' ? undefined : each instanceof Map ? [...each] : each
  )

const SECTIONS = [
  ['brokerConfig: {%}', 'a: 1', 'b: 2'],
  ['topics: {%}', 'a: {}', 'b: {}'],
  ['groups: {%}', 'a: {}', 'b: {}'],
  ['users: {%}', 'a: {}', 'b: {}'],
  ['quotas: [%]', '{user: a, limits: {}}', '{user: b, limits: {}}'],
  ['schemas: {subjects: {%}}', 'a: {}', 'b: {}'],
  ['schemas: {%}', 'compatibility: FULL', 'subjects: {b: {}}']
]

it.each(SECTIONS)('%s in two files equals one file, and rejects duplicates and a truncated file', (form, a, b) => {
  const file = (items: string): string => form.replace('%', items)
  expect(withoutPositions(merge(file(a), file(b)))).toBe(withoutPositions(merge(file(`${a}, ${b}`))))
  expect(() => merge(file(a), file(a))).toThrow(/^f1:1:.* appears twice; it is also at f0:1:/)
  expect(() => merge(file(a), form.replace(/.%./, ''))).toThrow(/^f1:1:.* has no value/)
})

it('keeps all ACLs, the defaults of each file, the INCOMPLETE marker, and absent sections', () => {
  const acls = '\nacls: [{principal: a, topic: t, allow: read}]'
  const spec = merge(`topicDefaults: {retention.ms: 1}\ntopics: {a: }${acls}`, `# INCOMPLETE: x\ntopics: {b: }${acls}`)
  expect(spec.topics?.map(({ defaults }) => defaults.size)).toEqual([1, 0])
  expect(spec).toMatchObject({ acls: [{}, {}], incompleteAt: 'f1:1:1', users: undefined, schemas: undefined })
})
