// Builds the `streambus` commands that are equivalent to a page, quoted for a POSIX shell.
import { multilinePosixWord } from '@streambus/base/format'
import type { ProduceBody, ProduceResponse } from '../src/records/record-json.ts'
import { formatIsoTime } from './format.ts'

const RESOURCE_TYPES = ['topic', 'group', 'transactional-id', 'subject', 'cluster']

/** The command that prints the records of a page. `query` is the query of the page's URL. */
export function consumeCommand(topic: string, query: URLSearchParams, bootstrap: string): string {
  const words: string[] = []
  const partition = query.get('partition') ?? ''
  if (partition !== '') words.push('-p', multilinePosixWord(partition))
  const [kind = '', value = ''] = (query.get('from') ?? '').split(':')
  const searchText = query.get('find') ?? ''
  if (kind === 'live') words.push('-o end --follow')
  else if (kind === 'offset') words.push('-o', multilinePosixWord(value))
  else if (kind === 'time') words.push('-t', multilinePosixWord(formatIsoTime(Number(value) || 0)))
  // Print the last 100 records by default, except for a search, which must read the whole topic.
  else if (kind !== 'oldest' && searchText === '') words.push('-o -100')
  words.push('--keys --headers --print-offsets')
  const command = commandLine(subcommand('consume', [topic], words), bootstrap)
  return searchText === '' ? command : `${command} | grep -F -- ${multilinePosixWord(searchText)}`
}

/** The command that produces the same record; null if the CLI cannot express its headers or schemas. */
export function produceCommand(
  { topic, partition, key, value, headers }: ProduceBody,
  bootstrap: string,
  schemas: Pick<ProduceResponse, 'keySchema' | 'valueSchema'> = {}
): string | null {
  if (headers.some(header => header.value === null || header.name.includes('='))) return null
  const input = value === null ? 'echo' : `printf %s ${multilinePosixWord(value)}`
  const words = [value === null ? "--null ''" : '--raw']
  if (key !== null) words.push('-k', multilinePosixWord(key))
  words.push(...option('-p', partition))
  for (const field of ['key', 'value'] as const) {
    const schema = schemas[`${field}Schema`]
    if (schema === undefined) continue
    if (schema.subject !== `${topic}-${field}` || schema.hasBareUnions) return null
    const prefix = field === 'key' ? '--key-' : '--'
    words.push(`${prefix}schema`, ...option(`${prefix}message`, schema.message ?? null))
  }
  for (const header of headers) words.push('-H', multilinePosixWord(`${header.name}=${header.value}`))
  return `${input} | ${commandLine(subcommand('produce', [topic], words), bootstrap)}`
}

/** Prefixes `words`, a subcommand with its arguments, with the program name. */
function commandLine(words: string, bootstrap: string): string {
  return `${commandPrefix(bootstrap)} ${words}`
}

/** The `acl test` command for the query of the page's URL; null if the resource type is unknown. */
export function aclTestCommand(parameters: URLSearchParams, bootstrap: string): string | null {
  const [principal = '', operation = '', type = '', name = '', host = ''] = ['who', 'do', 'on', 'name', 'from'].map(
    each => parameters.get(each) ?? ''
  )
  // The URL may come from an untrusted link, which must not inject an option such as --bootstrap.
  if (!RESOURCE_TYPES.includes(type)) return null
  const options = [
    ...(type === 'cluster' ? ['--cluster'] : option(`--${type}`, name)),
    ...option('--host', host || null)
  ]
  return commandLine(subcommand('acl test', [principal, operation], options), bootstrap)
}

/** The CLI's default bootstrap addresses. */
const DEFAULT_BOOTSTRAP = ['127.0.0.1:9092', 'localhost:9092']

/** `streambus`, with the broker's address unless it is the default. */
export function commandPrefix(bootstrap: string): string {
  return DEFAULT_BOOTSTRAP.includes(bootstrap) ? 'streambus' : `streambus -b ${multilinePosixWord(bootstrap)}`
}

/** Formats an option, or nothing for null. A value with a leading dash is attached, so it is not read as an option. */
export function option(name: string, value: string | number | null): string[] {
  if (value === null) return []
  const text = String(value)
  return text.startsWith('-') ? [`${name}=${multilinePosixWord(text)}`] : [name, multilinePosixWord(text)]
}

/** A subcommand with its arguments and its already quoted options. */
export function subcommand(name: string, operands: readonly string[], options: readonly string[] = []): string {
  const words = operands.map(multilinePosixWord)
  const isAmbiguous = operands.some(operand => /^-./s.test(operand))
  return [name, ...(isAmbiguous ? [...options, '--', ...words] : [...words, ...options])].join(' ')
}
