// The command lines that do what a page does. Pure.
import type { Produced } from '../src/records/shown.ts'
import { instant } from './format.ts'
import { option, program, quoted, subcommand } from './shell.ts'

const RESOURCE_TYPES = ['topic', 'group', 'transactional-id', 'subject', 'cluster']

/** Prints the records of a page. `query`: of its address; `bootstrap`: of the broker. */
export function consumeCommand(topic: string, query: URLSearchParams, bootstrap: string): string {
  const words: string[] = []
  const partition = query.get('partition') ?? ''
  if (partition !== '') words.push('-p', quoted(partition))
  const [kind = '', value = ''] = (query.get('from') ?? '').split(':')
  const find = query.get('find') ?? ''
  if (kind === 'live') words.push('-o end --follow')
  else if (kind === 'offset') words.push('-o', quoted(value))
  else if (kind === 'time') words.push('-t', quoted(instant(Number(value) || 0)))
  // A search looks at everything.
  else if (kind !== 'oldest' && find === '') words.push('-o -100')
  words.push('--keys --headers --print-offsets')
  const command = commandLine(subcommand('consume', [topic], words), bootstrap)
  return find === '' ? command : `${command} | grep -F -- ${quoted(find)}`
}

/** Writes the same record; null: no command can. */
export function produceCommand({ topic, key, value, headers }: Produced, bootstrap: string): string | null {
  if (headers.some(header => header.value === null || header.name.includes('='))) return null
  const input = value === null ? 'echo' : `printf %s ${quoted(value)}`
  const words = [value === null ? "--null ''" : '--raw']
  if (key !== null) words.push('-k', quoted(key))
  for (const header of headers) words.push('-H', quoted(`${header.name}=${header.value}`))
  return `${input} | ${commandLine(subcommand('produce', [topic], words), bootstrap)}`
}

/** `words`: the command without the program's name. */
export function commandLine(words: string, bootstrap: string): string {
  return `${program(bootstrap)} ${words}`
}

/** Tests whether the ACLs allow an operation. `asked`: the query of the page's address. Null: no such resource type. */
export function aclTestCommand(asked: URLSearchParams, bootstrap: string): string | null {
  const [who = '', operation = '', type = '', name = '', host = ''] = ['who', 'do', 'on', 'name', 'from'].map(
    each => asked.get(each) ?? ''
  )
  // The address may come from a link, which must not choose an option such as --bootstrap.
  if (!RESOURCE_TYPES.includes(type)) return null
  const options = [
    ...(type === 'cluster' ? ['--cluster'] : option(`--${type}`, name)),
    ...option('--host', host || null)
  ]
  return commandLine(subcommand('acl test', [who, operation], options), bootstrap)
}
