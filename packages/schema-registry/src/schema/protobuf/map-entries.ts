// In a descriptor a map is a repeated field of a nested entry message. Serializers count that message in the index that
// they write before a record, so its position has to survive wherever another nested message follows it.
import type { ProtoField, ProtoMessage } from './model.ts'

export function isMapEntry({ options }: ProtoMessage): boolean {
  return options.some(({ name, value }) => name === 'map_entry' && value.kind === 'word' && value.word === 'true')
}

/** Marks the fields that use one of the message's own entry messages as maps. */
export function linkEntries(message: ProtoMessage): ProtoMessage {
  const entries = new Map(message.messages.filter(isMapEntry).map(entry => [entry.name, entry.fields]))
  if (entries.size === 0) return message
  const linked = (field: ProtoField): ProtoField => {
    const [name = '', owner = message.name] = field.type.split('.').reverse()
    const [key, value] = [1, 2].map(wanted => entries.get(name)?.find(({ number }) => number === wanted)?.type)
    if (key === undefined || value === undefined || field.label !== 'repeated' || owner !== message.name) return field
    return { ...field, label: '', type: `map<${key}, ${value}>`, map: { key, value }, entry: field.type }
  }
  return { ...message, fields: message.fields.map(linked) }
}

/** Writes maps as `map<…>`, at every depth. `trailing` keeps the entries that shift the index of another message. */
export function foldEntries(message: ProtoMessage, which: 'all' | 'trailing'): ProtoMessage {
  const last = which === 'all' ? -1 : message.messages.findLastIndex(inner => !isMapEntry(inner))
  const used = new Set(message.fields.map(entryName))
  const kept = message.messages.filter((inner, index) => index < last || !(isMapEntry(inner) && used.has(inner.name)))
  const names = new Set(kept.map(({ name }) => name))
  return {
    ...message,
    fields: message.fields.map(field => (names.has(entryName(field)) ? field : { ...field, entry: undefined })),
    messages: kept.map(inner => foldEntries(inner, which))
  }
}

function entryName({ entry = '' }: ProtoField): string {
  return entry.slice(entry.lastIndexOf('.') + 1)
}
