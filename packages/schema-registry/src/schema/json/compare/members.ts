// Compatibility rules for members: the properties of an object and the items of an array. A content model says which
// undeclared members are allowed: all (open), none (closed), or those that match a schema (partially open).
import { listText } from '../../parsed-schema.ts'
import type { Pair } from '../../requirements.ts'
import type { ContentModel, JsonArrayNode, JsonNode, JsonObjectNode } from '../node.ts'
import type { Budget } from './budget.ts'
import { codeOf, incompatibility, type Rule } from './solver.ts'
import { truncateText } from './validation.ts'

const MEMBER_STEPS = 10

type Container = JsonObjectNode | JsonArrayNode

interface Member {
  readonly code: 'PROPERTY' | 'ITEM'
  readonly label: string
  readonly path: string
}

/** Loads the schema of each tuple position, so that an invalid one is rejected even if the comparison stops early. */
export function loadItems({ reader, writer }: Pair<JsonArrayNode>, budget: Budget): void {
  budget.spend(reader.prefixItems.length + writer.prefixItems.length)
  for (const item of [...reader.prefixItems, ...writer.prefixItems]) item()
  if (reader.prefixItems.length === writer.prefixItems.length) return
  const model = contentModel(reader.prefixItems.length < writer.prefixItems.length ? reader : writer)
  if (typeof model === 'function') model()
}

export function* compareArrays(pair: Pair<JsonArrayNode>, budget: Budget): Rule {
  const { reader, writer } = pair
  if (reader.itemSchema !== null) {
    if (writer.itemSchema === null) yield incompatibility('SCHEMA_ADDED', '/items', 'has a schema for all items')
    else yield { reader: reader.itemSchema(), writer: writer.itemSchema(), path: '/items' }
  }
  yield* checkUndeclared(pair, 'Items')
  for (let index = 0; index < Math.max(reader.prefixItems.length, writer.prefixItems.length); index++) {
    budget.spend(MEMBER_STEPS)
    const item: Member = { code: 'ITEM', label: `item ${index}`, path: `/items/${index}` }
    const readerItem = reader.prefixItems[index]
    const writerItem = writer.prefixItems[index]
    if (readerItem && writerItem) yield { reader: readerItem(), writer: writerItem(), path: item.path }
    else if (writerItem) yield* checkRemoved(item, writerItem(), contentModel(reader))
    else if (readerItem) yield* checkAdded(item, readerItem(), contentModel(writer), 'ITEM')
  }
}

export function* compareObjects(pair: Pair<JsonObjectNode>, budget: Budget): Rule {
  const { reader, writer } = pair
  yield* compareDependencies(pair, budget)
  yield* checkUndeclared(pair, 'Properties')
  for (const name of propertyNames(pair)) {
    const token = tokenOf(name, budget)
    const property: Member = {
      code: 'PROPERTY',
      label: `property '${truncateText(name)}'`,
      path: `/properties/${token}`
    }
    const readerProperty = reader.properties.get(name)
    const writerProperty = writer.properties.get(name)
    const presence = presenceOf(reader, name)
    const isRequired = presence === 'REQUIRED_PROPERTY'
    const description = `requires ${property.label} without a default`
    if (readerProperty && writerProperty) {
      yield { reader: readerProperty(), writer: writerProperty(), path: property.path }
      if (isRequired && !writer.required.has(name))
        yield incompatibility('REQUIRED_ATTRIBUTE_ADDED', `/required/${token}`, description)
    } else if (writerProperty) yield* checkRemoved(property, writerProperty(), contentModelFor(reader, name, budget))
    else if (readerProperty) {
      const model = contentModelFor(writer, name, budget)
      yield* checkAdded(property, readerProperty(), model, presence)
      if (isRequired && model !== 'open')
        yield incompatibility(
          'REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL',
          property.path,
          description,
          'does not declare it'
        )
    }
  }
}

/**
 * Yields names on demand, so that a comparison that stops at its first incompatibility skips the remaining names.
 */
function* propertyNames({ reader, writer }: Pair<JsonObjectNode>): Generator<string> {
  yield* writer.properties.keys()
  for (const name of reader.properties.keys()) if (!writer.properties.has(name)) yield name
}

/** A member that only the writer declares must fit the reader's content model. */
function* checkRemoved({ code, label, path }: Member, schema: JsonNode, model: ContentModel): Rule {
  if (model === 'open') return
  if (model === 'closed') {
    if (schema.kind !== 'nothing')
      yield incompatibility(`${code}_REMOVED_FROM_CLOSED_CONTENT_MODEL`, path, `does not allow ${label}`, 'declares it')
  } else if (!(yield { reader: model(), writer: schema, path })) {
    const rule = `${code}_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL`
    yield incompatibility(rule, path, `restricts undeclared ${label}`, 'declares it with other values')
  }
}

/** A member that only the reader declares must accept the values that the writer's content model allows. */
function* checkAdded({ code, label, path }: Member, schema: JsonNode, model: ContentModel, codeIfOpen: string): Rule {
  if (model === 'closed') return
  if (model === 'open') {
    if (schema.kind !== 'anything')
      yield incompatibility(`${codeIfOpen}_ADDED_TO_OPEN_CONTENT_MODEL`, path, `restricts ${label}`, 'allows any value')
  } else if (!(yield { reader: schema, writer: model(), path })) {
    const rule = `${code}_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL`
    yield incompatibility(rule, path, `restricts ${label}`, 'allows other values')
  }
}

/** Compares the `additional*` and `unevaluated*` keywords, each with the same keyword of the other schema. */
function* checkUndeclared({ reader, writer }: Pair<Container>, memberKind: 'Items' | 'Properties'): Rule {
  for (const field of ['additional', 'unevaluated'] as const) {
    const readerModel = reader[field] ?? 'open'
    const writerModel = writer[field] ?? 'open'
    if (readerModel === 'open' || writerModel === 'closed') continue
    const keyword = field + memberKind
    const path = `/${keyword}`
    if (readerModel === 'closed') yield incompatibility(`${codeOf(keyword)}_REMOVED`, path, `forbids ${keyword}`)
    else if (writerModel === 'open') yield incompatibility(`${codeOf(keyword)}_NARROWED`, path, `restricts ${keyword}`)
    else yield { reader: readerModel(), writer: writerModel(), path }
  }
}

function* compareDependencies({ reader, writer }: Pair<JsonObjectNode>, budget: Budget): Rule {
  for (const [name, readerDependency] of reader.dependentNames) {
    budget.spend(readerDependency.size)
    const path = `/dependencies/${tokenOf(name, budget)}`
    const writerDependency = writer.dependentNames.get(name)
    const addedNames = [...readerDependency].filter(requiredName => !writerDependency?.has(requiredName))
    if (writerDependency && addedNames.length === 0) continue
    const change = readerDependency.size - addedNames.length === writerDependency?.size ? 'EXTENDED' : 'CHANGED'
    const description = `requires [${truncateText(listText(addedNames, truncateText))}] together with '${truncateText(name)}'`
    yield incompatibility(`DEPENDENCY_ARRAY_${writerDependency ? change : 'ADDED'}`, path, description)
  }
  for (const [name, readerDependency] of reader.dependentSchemas) {
    const path = `/dependencies/${tokenOf(name, budget)}`
    const writerDependency = writer.dependentSchemas.get(name)
    if (writerDependency) yield { reader: readerDependency(), writer: writerDependency(), path }
    else yield incompatibility('DEPENDENCY_SCHEMA_ADDED', path, `has a dependent schema for '${truncateText(name)}'`)
  }
}

function contentModel({ additional, unevaluated }: Container): ContentModel {
  return additional === 'open' ? (unevaluated ?? 'open') : additional
}

/**
 * The content model for the undeclared property `name`; the first matching pattern takes precedence. An open object
 * counts as closed if it has `patternProperties` and none matches.
 */
function contentModelFor(object: JsonObjectNode, name: string, budget: Budget): ContentModel {
  const matchingPattern = object.patterns.find(({ source }) => budget.matches(source, name))
  const model = matchingPattern?.schema ?? contentModel(object)
  return model === 'open' && object.patterns.length > 0 ? 'closed' : model
}

function presenceOf({ required, withDefault }: JsonObjectNode, name: string): string {
  if (!required.has(name)) return 'OPTIONAL_PROPERTY'
  return withDefault.has(name) ? 'REQUIRED_PROPERTY_WITH_DEFAULT' : 'REQUIRED_PROPERTY'
}

/** Escapes a name for a JSON pointer, and charges the cost of comparing one member to the budget. */
function tokenOf(name: string, budget: Budget): string {
  budget.spend(MEMBER_STEPS + name.length / 4)
  return /[~/]/.test(name) ? name.replaceAll('~', '~0').replaceAll('/', '~1') : name
}
