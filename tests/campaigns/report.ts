// Formats the results of `npm run test:long all`, and derives its exit code.
import type { Result } from './schedule.ts'

const NAME_WIDTH = 28

const quoted = (word: string): string => (/^[\w./,:=-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`)

export function commandOf([name, ...args]: readonly string[]): string {
  return `npm run test:long ${name}${args.length === 0 ? '' : ` -- ${args.map(quoted).join(' ')}`}`
}

export function rowOf(name: string, { status, seconds, reason = '', words, skips = [] }: Result): string {
  const time = status === 'not run' ? '' : `${Math.round(seconds)} s`
  const replay = status === 'failed' && words !== undefined ? `; replay: ${commandOf(words)}` : ''
  const row = `${name.padEnd(NAME_WIDTH)} ${status.padEnd(7)} ${time.padStart(7)}  ${reason}${replay}`
  return [row.trimEnd(), ...skips.map(line => `    ${line.trim()}`)].join('\n')
}

export function summaryOf(results: readonly Result[]): { readonly line: string; readonly exitCode: number } {
  const count = (wanted: Result['status']): number => results.filter(({ status }) => status === wanted).length
  const counts = (['passed', 'failed', 'partial', 'not run'] as const).map(status => `${count(status)} ${status}`)
  const line = counts.join(', ')
  if (count('failed') > 0) return { line, exitCode: 1 }
  return { line, exitCode: count('passed') < results.length ? 3 : 0 }
}
