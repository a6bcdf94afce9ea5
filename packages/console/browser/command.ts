// The command lines that do what a page does. Pure.
import type { Produced } from '../src/records/shown.ts'
import { instant } from './format.ts'
import { program, quoted } from './shell.ts'

/** Prints the records of a page. `query`: of its address; `bootstrap`: of the broker. */
export function consumeCommand(topic: string, query: URLSearchParams, bootstrap: string): string {
  const words = [`${program(bootstrap)} consume`, quoted(topic)]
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
  if (find !== '') words.push('| grep -F --', quoted(find))
  return words.join(' ')
}

/** Writes the same record; null: no command can. */
export function produceCommand({ topic, key, value, headers }: Produced, bootstrap: string): string | null {
  if (headers.some(header => header.value === null || header.name.includes('='))) return null
  const input = value === null ? 'echo' : `printf %s ${quoted(value)}`
  const words = [input, '|', program(bootstrap), 'produce', quoted(topic), value === null ? "--null ''" : '--raw']
  if (key !== null) words.push('-k', quoted(key))
  for (const header of headers) words.push('-H', quoted(`${header.name}=${header.value}`))
  return words.join(' ')
}

/** `words`: the command without the program's name. */
export function commandLine(words: string, bootstrap: string): string {
  return `${program(bootstrap)} ${words}`
}

/** Tests whether the ACLs allow an operation. `asked`: the query of the page's address. */
export function aclTestCommand(asked: URLSearchParams, bootstrap: string): string {
  const word = (name: string): string => quoted(asked.get(name) ?? '')
  const type = quoted(`--${asked.get('on') ?? ''}`)
  const words = ['acl test', word('who'), word('do'), type]
  if (type !== '--cluster') words.push(word('name'))
  if (asked.get('from')) words.push('--host', word('from'))
  return commandLine(words.join(' '), bootstrap)
}
