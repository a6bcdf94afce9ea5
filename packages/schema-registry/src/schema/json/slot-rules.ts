// Compatibility of one property or one tuple position. Each schema gives it a slot; a table says which pairs of slots
// let the writer produce a value that the reader rejects.
import type { Finding } from '../parsed-schema.ts'
import type { Comparison } from './comparison.ts'
import type { JsonNode } from './node.ts'

export interface Slot {
  /** `declared`: listed by name or position. `inherited`: falls under a pattern or a schema for the rest. */
  readonly kind: 'declared' | 'inherited' | 'free' | 'absent'
  readonly node: JsonNode
  readonly need: 'optional' | 'defaulted' | 'required'
}

interface SlotRule {
  readonly writer: readonly Slot['kind'][]
  readonly reader: Slot['kind']
  /** Whether the reader requires the member; omitted if the row applies regardless. */
  readonly need?: Slot['need']
  /** `narrower`: the reader's node rejects values of the writer's. `restricts` and `allows` test the declared node. */
  readonly when: keyof typeof CONDITIONS
  readonly rule: string
  readonly text: (what: string, reader: string, writer: string) => string
}

const CONDITIONS = {
  always: () => true,
  narrower: (writer: Slot, reader: Slot, comparison: Comparison) => !comparison.fits(writer.node, reader.node),
  restricts: (_writer: Slot, reader: Slot) => reader.node.kind !== 'anything',
  allows: (writer: Slot) => writer.node.kind !== 'nothing'
}

type Case = Omit<SlotRule, 'rule'>

const RESTRICTED: Case = {
  writer: ['free'],
  reader: 'declared',
  when: 'restricts',
  text: (what, r, w) => `${what} is restricted in the ${r} schema, and may have any value in the ${w} schema`
}
const NARROWED: Case = {
  writer: ['inherited'],
  reader: 'declared',
  when: 'narrower',
  text: (what, r, w) => `${what} of the ${r} schema rejects values that the ${w} schema allowed there`
}
const UNCOVERED: Case = {
  writer: ['declared'],
  reader: 'inherited',
  when: 'narrower',
  text: (what, r) =>
    `${what} is not declared in the ${r} schema, whose schema for undeclared members rejects its values`
}
const FORBIDDEN: Case = {
  writer: ['declared'],
  reader: 'absent',
  when: 'allows',
  text: (what, r) => `${what} is not declared in the ${r} schema, which allows no undeclared members`
}
const DEMANDED: Case = {
  writer: ['inherited', 'absent'],
  reader: 'declared',
  need: 'required',
  when: 'always',
  text: (what, r, w) =>
    `${what} is required in the ${r} schema, without a default, but the ${w} schema does not declare it`
}

export const PROPERTY_RULES: readonly SlotRule[] = [
  { ...RESTRICTED, need: 'optional', rule: 'OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL' },
  { ...RESTRICTED, need: 'defaulted', rule: 'REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL' },
  { ...RESTRICTED, need: 'required', rule: 'REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL' },
  { ...NARROWED, rule: 'PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL' },
  { ...UNCOVERED, rule: 'PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL' },
  { ...FORBIDDEN, rule: 'PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL' },
  { ...DEMANDED, rule: 'REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL' }
]

export const ITEM_RULES: readonly SlotRule[] = [
  { ...RESTRICTED, rule: 'ITEM_ADDED_TO_OPEN_CONTENT_MODEL' },
  { ...NARROWED, rule: 'ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL' },
  { ...UNCOVERED, rule: 'ITEM_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL' },
  { ...FORBIDDEN, rule: 'ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL' }
]

export interface SlotPair {
  /** For messages, such as `property 'id'`. */
  readonly what: string
  readonly writer: Slot
  readonly reader: Slot
}

export function compareSlots(
  comparison: Comparison,
  rules: readonly SlotRule[],
  { what, writer, reader }: SlotPair
): void {
  const haveSchemas = [writer, reader].every(({ kind }) => kind === 'declared' || kind === 'inherited')
  if (haveSchemas) comparison.nodes(writer.node, reader.node)
  for (const row of rules) {
    const applies =
      row.writer.includes(writer.kind) && row.reader === reader.kind && (row.need ?? reader.need) === reader.need
    const describe: Finding['describe'] = (r, w) => row.text(what, r, w)
    if (applies && CONDITIONS[row.when](writer, reader, comparison)) comparison.add(row.rule, describe)
  }
}
