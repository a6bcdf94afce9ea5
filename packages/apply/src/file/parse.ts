// Parses and validates a resource file without contacting a cluster.
import { isBrokerManagedTopic } from '@streambus/admin'
import { decodeText } from '@streambus/base'
import { settingInBaseUnit } from '@streambus/client'
import { type Problem, type Settings, type Spec, SpecError, type TopicSpec } from '../spec.ts'
import { parseMirrors } from './mirror-entries.ts'
import { parseAcls, parseQuotas, parseUsers } from './parse-access.ts'
import { parseSchemas } from './parse-schemas.ts'
import { type Inputs, parseYaml, type YamlValue } from './yaml-value.ts'

const SECTIONS = [
  'brokerConfig',
  'topicDefaults',
  'topics',
  'groups',
  'users',
  'acls',
  'quotas',
  'schemas',
  'mirrors'
] as const
const FILE_BYTES_MAX = 32 * 1024 * 1024
const TOPIC_NAME = /^(?!\.\.?$)[\w.-]{1,249}$/
/** A Unicode space in the indentation, or after `:` or `-`. */
const UNICODE_SPACE = /[\u00a0\u2000-\u200b\u202f\u3000](?<=(^ {0,80}|[:-]).)/m
const INT16_MAX = 2 ** 15 - 1

/** `file` names the source in messages. Throws SpecError with every error that it finds. */
export function parseSpec(bytes: Uint8Array, file: string, inputs: Inputs): Spec {
  const text = textOf(bytes, file).replace(/\r\n?/g, '\n')
  try {
    return specOf(text, file, inputs)
  } catch (error) {
    if (!(error instanceof SpecError)) throw error
    // Text pasted from a web page may have code fences or Unicode spaces, which cause confusing YAML errors.
    const codeFence = /^```/m.exec(text)
    if (codeFence !== null)
      throw new SpecError([{ at: positionOf(file, codeFence), message: 'remove the Markdown code fence' }])
    const unicodeSpace = UNICODE_SPACE.exec(text)
    if (unicodeSpace === null) throw error
    const code = unicodeSpace[0].charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')
    const message = `U+${code} is not a space in YAML; replace it with an ordinary space`
    throw new SpecError([{ at: positionOf(file, unicodeSpace), message }, ...error.problems])
  }
}

function positionOf(file: string, { input, index }: RegExpExecArray): string {
  const lines = input.slice(0, index).split('\n')
  return `${file}:${lines.length}:${(lines.at(-1) as string).length + 1}`
}

function specOf(text: string, file: string, inputs: Inputs): Spec {
  const problems: Problem[] = []
  const root = parseYaml(text, file, problems)
  const incompleteMarker = /^# INCOMPLETE: /m.exec(text)
  if (root.isEmpty) root.fail(`the file is empty; expected at least one of ${SECTIONS.join(', ')}`)
  const sections = root.fields(SECTIONS)
  // Treat an empty section as absent. Otherwise pruning with a truncated file or an unfilled template would delete all
  // resources of that kind from the cluster.
  const section = (name: (typeof SECTIONS)[number]): YamlValue | undefined =>
    sections[name]?.isEmpty === false ? sections[name] : undefined
  const parseSection = <T>(name: (typeof SECTIONS)[number], parse: (value: YamlValue) => T): T | undefined => {
    const value = section(name)
    return value && parse(value)
  }
  const defaults = parseSettings(section('topicDefaults'))
  const prunable = Object.entries({ ...sections, subjects: sections.schemas?.entries().get('subjects') })
  const spec: Spec = {
    file,
    emptySections: new Map(prunable.flatMap(([name, value]) => (value?.isEmpty ? [[name, value.at] as const] : []))),
    incompleteAt: incompleteMarker === null ? undefined : positionOf(file, incompleteMarker),
    brokerConfig: parseSection('brokerConfig', parseSettings),
    topics: parseSection('topics', topics =>
      [...topics.entries()].map(([name, each]) => parseTopic(name, each, defaults))
    ),
    groups: parseSection('groups', groups =>
      [...groups.entries()].map(([name, group]) => {
        return { name, at: group.at, config: parseSettings(group.fields(['config']).config) }
      })
    ),
    users: parseSection('users', users => parseUsers(users, inputs)),
    acls: parseSection('acls', parseAcls),
    quotas: parseSection('quotas', parseQuotas),
    schemas: parseSection('schemas', schemas => parseSchemas(schemas, inputs)),
    mirrors: parseSection('mirrors', parseMirrors)
  }
  if (problems.length === 0 && spec.topics === undefined) {
    section('topicDefaults')?.fail('topicDefaults applies only to the topics of this file; for all, use brokerConfig')
  }
  // A value that could not be read also fails the checks that follow; report the first error at each position.
  const firstProblems = [...Map.groupBy(problems, ({ at }) => at).values()].map(([problem]) => problem as Problem)
  if (firstProblems.length > 0)
    throw new SpecError(firstProblems.sort((a, b) => a.at.localeCompare(b.at, 'en', { numeric: true })))
  return spec
}

function textOf(bytes: Uint8Array, file: string): string {
  try {
    if (bytes.length > FILE_BYTES_MAX) throw new Error(`the file exceeds the limit of ${FILE_BYTES_MAX} bytes`)
    return decodeText(bytes)
  } catch (error) {
    throw new SpecError([{ at: file, message: (error as Error).message }])
  }
}

function parseTopic(name: string, topic: YamlValue, topicDefaults: Settings): TopicSpec {
  if (!TOPIC_NAME.test(name)) {
    topic.fail(`'${name}' is not a valid topic name: use 1 to 249 ASCII letters, digits, '.', '_' and '-'`)
  }
  if (isBrokerManagedTopic(name)) topic.fail(`${name} is an internal topic, which the broker manages`)
  const fields = topic.fields(['partitions', 'replicationFactor', 'config', 'defaults'])
  return {
    name,
    at: topic.at,
    partitions: fields.partitions?.integer(),
    replicationFactor: fields.replicationFactor?.integer(1, INT16_MAX),
    config: parseSettings(fields.config),
    defaults:
      fields.defaults === undefined ? topicDefaults : new Map([...topicDefaults, ...parseSettings(fields.defaults)])
  }
}

function parseSettings(settings: YamlValue | undefined): Settings {
  const entries = [...(settings?.entries() ?? [])]
  return new Map(entries.map(([name, value]) => [name, { at: value.at, value: parseSetting(name, value) }]))
}

function parseSetting(name: string, value: YamlValue): string {
  if (value.isList)
    return value
      .items()
      .map(item => item.text())
      .join(',')
  const text = value.text()
  // Helm renders large integers as floats, such as 6.048e+08.
  if (/^\d(\.\d+)?e\+\d+$/.test(text) && Number.isSafeInteger(Number(text))) return String(Number(text))
  try {
    return settingInBaseUnit(name, text)
  } catch (error) {
    value.fail((error as Error).message)
    return text
  }
}
